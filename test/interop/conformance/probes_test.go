// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// answer is a line of output of the probe runner.
type answer struct {
	ID       string          `json:"id"`
	Claim    string          `json:"claim"`
	Expected json.RawMessage `json:"expected"`
	Got      json.RawMessage `json:"got"`
	OK       *bool           `json:"ok"`
	Quirk    bool            `json:"quirk"`
}

// The result of every probe of the default profile must be the same as with the Java server. The probes in
// probes-later.txt must fail; remove one from the list when it passes.
func TestProbes(t *testing.T) {
	later := readList(t, "probes-later.txt")
	var asJava []string
	for _, kv := range config.RocketMQValues {
		asJava = append(asJava, kv.Key+"="+kv.Value)
	}
	s := rig.Start(t, asJava...)
	cmd := exec.Command("python3", "-B", "../../oracle/probes/run", "--namesrv", s.NameServer(), "--broker", s.Broker())
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output() // exit code 1 if something differs, which the output shows
	answers := parse(t, out)
	if len(answers) < 290 {
		t.Fatalf("only %d probes ran: %v\n%s", len(answers), err, rig.Tail(errs.Bytes(), 2000))
	}
	agreed := 0
	for _, a := range answers {
		ok := a.OK == nil || *a.OK
		if a.ID == "pop.revive" { // a documented deviation: the answer must be Java's, with the owner of the retry topic
			a.Expected = bytes.Replace(a.Expected, []byte(`\"attributes\":{}`), []byte(`\"attributes\":{\"retry.groups\":\"<group>\"}`), 1)
			ok = bytes.Equal(a.Expected, a.Got)
		}
		switch {
		case ok && later[a.ID]:
			t.Errorf("%s passes: remove it from probes-later.txt", a.ID)
		case ok:
			agreed++
		case !later[a.ID] && !a.Quirk:
			t.Errorf("%s (%s):\n  Java %s\n  Goddard %s", a.ID, a.Claim, a.Expected, a.Got)
		}
		delete(later, a.ID)
	}
	for id := range later {
		t.Errorf("probes-later.txt contains %s, which is not a probe", id)
	}
	t.Logf("%d of %d probes pass", agreed, len(answers))
}

func parse(t *testing.T, out []byte) []answer {
	t.Helper()
	var answers []answer
	lines := bufio.NewScanner(bytes.NewReader(out))
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		if !bytes.HasPrefix(lines.Bytes(), []byte(`{"id"`)) {
			continue // the last line is a summary
		}
		var a answer
		if err := json.Unmarshal(lines.Bytes(), &a); err != nil {
			t.Fatalf("%s: %v", lines.Text(), err)
		}
		answers = append(answers, a)
	}
	return answers
}

// readList returns the IDs in a file with one ID per line. Comments start with #.
func readList(t *testing.T, name string) map[string]bool {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	ids := map[string]bool{}
	for _, line := range strings.Split(string(b), "\n") {
		line, _, _ = strings.Cut(line, "#")
		if id := strings.TrimSpace(line); id != "" {
			ids[id] = true
		}
	}
	return ids
}
