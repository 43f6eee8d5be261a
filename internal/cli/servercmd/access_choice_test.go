// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"bytes"
	"cmp"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/node"
)

// planStart loads a command line, whose first words may be variables. It returns the reason why the start is refused.
func planStart(t *testing.T, data, line string) (*serverFlags, *settings, error) {
	t.Helper()
	words, environ := strings.Fields(line), []string(nil)
	for strings.Contains(words[0], "=") {
		environ, words = append(environ, words[0]), words[1:]
	}
	r := cmp.Or(diagnosed[words[0]], roles{proxy: true})
	f, cmd := new(serverFlags), new(cobra.Command)
	f.addTo(cmd, r)
	if err := cmd.ParseFlags(words[1:]); err != nil {
		t.Fatal(err)
	}
	s, err := f.load(cmd.Flags(), r, append(environ, "GODDARD_DATA="+data))
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return f, s, cmp.Or(s.accessFault, f.checkChoice(s, cmd, words[0]))
}

func TestNetworkNeedsAChoice(t *testing.T) {
	t.Parallel()
	file := writeFile(t, filepath.Join(t.TempDir(), "goddard.conf"), "fileReservedTime=168\n")
	const open = "server --listen 0.0.0.0"
	for line, starts := range map[string]bool{
		"server":                                   true,
		"server --listen ::1":                      true,
		"server --http-listen 0.0.0.0:8080":        true,
		open:                                       false,
		"server -c " + file:                        false,
		"server --join 192.0.2.1":                  false,
		"server --kafka-listen 0.0.0.0:9092":       false,
		"server --grpc-listen 0.0.0.0:8081":        false,
		"server --ha-listen 0.0.0.0:10912":         false,
		"server --listener a=0.0.0.0:9880":         false,
		"nameserver --listen mq1":                  false,
		"controller --join 192.0.2.1":              false,
		"proxy -n 192.0.2.1:9876 --listen 0.0.0.0": false,
		"GODDARD_AUTH= " + open:                    false,
		open + " --set aclEnable=":                 false,
		"GODDARD_AUTH=off " + open:                 true,
		open + " --auth":                           true,
		open + " --auth=off":                       true,
		open + " --auth=log":                       true,
		open + " --dev":                            true,
		open + " --set aclEnable=false":            true,
		open + " --set authenticationEnabled=true": true,
		"broker --as-script=true":                  true,
	} {
		if _, _, err := planStart(t, t.TempDir(), line); (err == nil) != starts {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestRefusalHasBothCommands(t *testing.T) {
	t.Parallel()
	_, _, err := planStart(t, t.TempDir(), "server --join 192.0.2.1 --set tls.server.keyPassword=hidden")
	for _, want := range []string{"\n  goddard server --join=192.0.2.1", " --auth --cluster-key-file cluster.key\n", " --auth=off\n"} {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("want %q, and no password: %v", want, err)
		}
	}
}

func TestEnforcementIsRemembered(t *testing.T) {
	t.Parallel()
	const acl2 = "server --set authenticationEnabled="
	for _, steps := range [][][2]string{
		{{"server --auth", "on"}, {"server", "on"}, {"server --listen 0.0.0.0 --set aclEnable=false", "on"}, {"server --auth=off", "off"}, {"server", "off"}},
		{{"server --auth", "on"}, {"server --auth=log", "log"}, {"server", "off"}},
		{{"server --listen 0.0.0.0 --auth=off", "off"}, {"server --listen 0.0.0.0", "refused"}},
		{{"server --auth", "on"}, {"server --join 127.0.0.1", "refused"}},
		{{"broker --auth", "on"}, {"nameserver", "off"}, {"broker --as-script=true", "on"}},
		{{"nameserver --auth", "on"}, {"broker", "off"}, {"nameserver", "on"}},
		{{acl2 + "true", "on"}, {"server", "refused"}, {"server --set aclEnable=false", "refused"}, {acl2 + "false", "off"}, {"server", "off"}},
	} {
		data := t.TempDir()
		for i, step := range steps {
			f, s, err := planStart(t, data, step[0])
			got := "on"
			switch {
			case err != nil:
				got = "refused"
			case s.node.Access == nil:
				got = "off"
			case s.node.Access.Guard.LogOnly:
				got = "log"
			}
			if got != step[1] {
				t.Errorf("step %d of %q: %s, %v", i, steps, got, err)
			}
			if err == nil {
				f.rememberAccess(s, slog.New(slog.DiscardHandler))
			}
		}
	}
}

func TestSecuredDataWithoutARecordNeedsAChoice(t *testing.T) {
	t.Parallel()
	restored, upgraded := t.TempDir(), t.TempDir()
	writeFile(t, filepath.Join(restored, backup.AccessFile), string(backup.AccessOn))
	store, err := metadata.Open(metadata.Options{Dir: filepath.Join(upgraded, "metadata")})
	if err != nil {
		t.Fatal(err)
	}
	_, err = store.Change(t.Context(), metadata.Put(auth.Users, "shop", auth.User{Name: "shop", Keys: []auth.Key{{Secret: "a key"}}}))
	if err := cmp.Or(err, store.Close()); err != nil {
		t.Fatal(err)
	}
	for _, data := range []string{restored, upgraded} {
		for line, starts := range map[string]bool{"server": false, "broker --as-script=true": false, "server --auth": true, "server --auth=off": true} {
			if _, _, err := planStart(t, data, line); (err == nil) != starts {
				t.Errorf("%s on %s: %v", line, data, err)
			}
		}
	}
}

func TestSecretsGoOnlyToATerminalOrAPrivateFile(t *testing.T) {
	t.Parallel()
	data, logger := t.TempDir(), slog.New(slog.DiscardHandler)
	f, s, _ := planStart(t, data, "server --auth")
	terminal := render.NewScreen(os.Stdout)
	s.announceFirstKey(terminal)
	if line := f.consoleLogin(s, "hidden", terminal, logger); !strings.Contains(line, "hidden") || s.node.Access.GeneratedKeyFile != "" {
		t.Errorf("a terminal gets %q, and the key goes to %q", line, s.node.Access.GeneratedKeyFile)
	}

	log := new(bytes.Buffer)
	s.announceFirstKey(log)
	s.node.Access.FirstKey("admin", "hidden")
	text := log.String() + f.consoleLogin(s, "hidden", log, logger)
	if strings.Contains(text, "hidden") || !strings.Contains(text, "admin.key") || !strings.Contains(text, "admin.password") {
		t.Errorf("a log gets %s", text)
	}
	if info, err := os.Stat(filepath.Join(data, "admin.password")); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file of the password: %v, %v", info, err)
	}

	alone := &settings{node: node.Config{Console: &node.ConsoleConfig{Dir: t.TempDir()}}}
	alone.node.Remote.Credentials.AccessKey = "admin"
	if line := f.consoleLogin(alone, "hidden", log, logger); !strings.Contains(line, "admin.password") {
		t.Errorf("the log of a console with the keys of a cluster gets %s", line)
	}
}
