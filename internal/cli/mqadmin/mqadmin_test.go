// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mqadmin

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// docs/rocketmq/mqadmin.md marks the commands of this package with a tick, and no others.
func TestDocumentation(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../docs/rocketmq/mqadmin.md")
	if err != nil {
		t.Fatal(err)
	}
	ticked := map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if cells := strings.Split(line, "|"); len(cells) > 4 {
			for _, name := range regexp.MustCompile("`(\\w+)`").FindAllStringSubmatch(cells[1], -1) {
				ticked[name[1]] = strings.TrimSpace(cells[3]) == "✓"
			}
		}
	}
	for _, c := range commands {
		if !ticked[c.name] {
			t.Errorf("%s has no tick", c.name)
		}
		delete(ticked, c.name)
	}
	for name, tick := range ticked {
		if tick {
			t.Errorf("%s has a tick, but there is no such command", name)
		}
	}
}

func TestFileNames(t *testing.T) {
	t.Parallel()
	for id, want := range map[string]string{
		"192.0.2.2@4711": "192.0.2.2@4711", "../../etc/passwd": ".._.._etc_passwd", "..": "_", "": "_", `a\b`: "a_b", "a\x00b": "a_b", strings.Repeat("x", 300): strings.Repeat("x", 200),
	} {
		if got := fileName(id); got != want {
			t.Errorf("%q: %q, want %q", id, got, want)
		}
	}
}

// FuzzOptions checks that any command line is accepted or refused.
func FuzzOptions(f *testing.F) {
	f.Add("-t T -n a;b --topic=x -l")
	f.Add("-bn b -b1 --long= -")
	f.Fuzz(func(t *testing.T, line string) {
		for i := range commands {
			_, _, _ = commands[i].parse(strings.Split(line, " "))
		}
	})
}

// Another user of the machine could otherwise replace files of an administrator with the content of a message.
func TestBodiesStayInTheTemporaryDirectory(t *testing.T) {
	temp, home := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temp)
	if os.TempDir() != temp {
		t.Skip("needs the environment variable TMPDIR, which this system ignores")
	}
	keys := filepath.Join(home, "authorized_keys")
	err := errors.Join(os.WriteFile(keys, []byte("own"), 0o600), os.Mkdir(filepath.Join(temp, "rocketmq"), 0o755), os.Symlink(home, filepath.Join(temp, "rocketmq", "msgbodys")))
	if err != nil {
		t.Fatal(err)
	}
	m := &messageadmin.Stored{Body: []byte("foreign"), Properties: message.AppendProperty(nil, message.PropUniqueKey, "authorized_keys")}
	if file, err := saveBody(m); err == nil {
		t.Errorf("a body was written to %s", file)
	}
	if data, err := os.ReadFile(keys); err != nil || string(data) != "own" {
		t.Errorf("the file behind the link has %q, %v", data, err)
	}
}
