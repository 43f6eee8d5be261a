// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// direct runs a command that reaches the servers without a listener. It returns the standard output and the exit code.
func (s *site) direct(line string) (string, int) {
	var out strings.Builder
	args := append(strings.Fields(line), "-n", strings.Join(slices.Compact(slices.Sorted(slices.Values(s.NameServers()))), ","))
	code := cli.Run(cli.WithEnv(s.t.Context(), s.Env(s.client)), args, strings.NewReader(""), &out, io.Discard)
	return out.String(), code
}

// statusEntries returns the output of 'goddard status -o json' with further flags.
func (s *site) statusEntries(flags string) (list []findings.Episode, code int) {
	out, code := s.direct("status -o json " + flags)
	for line := range strings.Lines(out) {
		var e findings.Episode
		check(s.t, json.Unmarshal([]byte(line), &e))
		list = append(list, e)
	}
	return list, code
}

// fromConsole returns a response of the first server's console.
func (s *site) fromConsole(path string) []byte {
	password := testrun.FirstPassword(s.Servers[0].Disk, s.Servers[0].Output())
	req, err := http.NewRequest(http.MethodGet, "http://"+s.Servers[0].Host+":8080"+path, nil)
	check(s.t, err)
	req.SetBasicAuth("admin", password)
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: s.client.DialContext}}).Do(req)
	check(s.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		s.t.Fatalf("%s: status %d, %v: %s", path, resp.StatusCode, err, body)
	}
	return body
}

// metricsOf returns the metrics of a server, or "" if it does not run.
func (s *site) metricsOf(m *server) string {
	web := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: s.client.DialContext}}
	resp, err := web.Get("http://" + m.Host + ":8080/metrics")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	check(s.t, err)
	return string(body)
}

// neglect gives each group a member that gives up one message and leaves. Then one more message waits for the groups.
func (s *site) neglect(topic string, groups ...string) {
	s.run("topic create " + topic + " -q 1")
	s.run("produce " + topic + " first")
	for _, group := range groups {
		handler := func(context.Context, *client.Received) error { return client.DeadLetter(errors.New("broken")) }
		c, err := client.NewConsumer(group, s.options(), client.StartAt(client.Beginning()), client.Subscribe(topic, client.Filter{}, handler))
		check(s.t, err)
		check(s.t, c.Start(s.t.Context()))
		time.Sleep(10 * time.Second)
		check(s.t, c.Close())
	}
	s.run("produce " + topic + " second")
}

func TestCommandsAPIAndConsoleAgree(t *testing.T) { virtual.Test(t, testCommandsAPIAndConsoleAgree) }

func testCommandsAPIAndConsoleAgree(t *testing.T) {
	s := startSite(t, 1, "--listener", outside, "--console=true")
	if out, code := s.direct("status"); code != 0 || !strings.Contains(out, "open_to_network") {
		t.Errorf("a new server: exit code %d:\n%s", code, out)
	}
	s.run("group create nightly -a hold.log=false")
	s.neglect("shop%orders", "shop%billing", "nightly")
	time.Sleep(5 * time.Minute)

	want := []string{"dead_letters", "dead_letters", "no_members", "open_to_network"}
	list, code := s.statusEntries("")
	var status struct{ Findings, History []findings.Episode }
	var overview struct{ Problems []findings.Episode }
	check(t, json.Unmarshal(s.fromConsole(api.Prefix+"/status"), &status))
	check(t, json.Unmarshal(s.fromConsole(api.Prefix+"/overview"), &overview))
	views := map[string][]findings.Episode{"command": list, "API": status.Findings, "history": status.History, "overview": overview.Problems}
	for name, entries := range views {
		var kinds []string
		for _, e := range entries {
			if e.Kind != "" { // The overview also has notices about the console.
				kinds = append(kinds, string(e.Kind))
			}
		}
		if slices.Sort(kinds); !slices.Equal(kinds, want) || code != 1 {
			t.Errorf("%s: exit code %d and %+v, want %v", name, code, entries, want)
		}
	}
	s.fail("group check shop%billing", "no_members")
	s.run("group check nightly", "no faults")
	s.run("group check", "no faults")
	s.run("cluster describe")
	s.run("cluster events --kind finding", "no_members began for shop%billing")
	for path, text := range map[string]string{"/status": "no_members", "/metrics": `kind="no_members",severity="warning"} 1`} {
		if page := string(s.fromConsole(path)); !strings.Contains(page, text) {
			t.Errorf("%s lacks %s", path, text)
		}
	}
	own, _ := s.statusEntries("--namespace shop")
	if len(own) != 2 || strings.Contains(string(s.fromConsole(api.Prefix+"/status?namespace=shop")), "nightly") {
		t.Errorf("a namespace has other findings than its own: %+v", own)
	}
}

func TestStatusThroughRestarts(t *testing.T) { virtual.Test(t, testStatusThroughRestarts) }

func testStatusThroughRestarts(t *testing.T) {
	s := startSite(t, 3, "--listener", outside, "--data", "/data")
	s.neglect("orders", "billing")
	time.Sleep(2 * time.Minute)
	s.run("group delete billing --yes")
	time.Sleep(11 * time.Minute)
	for _, old := range slices.Clone(s.Servers) {
		old.Stop()
		old.Kill()
		for step := range 10 {
			if step == 5 {
				s.StartOn(old.Machine, old.Args...)
			}
			if out, code := s.direct("status"); code != 0 {
				t.Errorf("step %d of the restart of %s needs a person:\n%s", step, old.Host, out)
			}
			time.Sleep(6 * time.Second)
		}
	}
	s.Servers[3].Stop() // It is the second process of the first machine.
	time.Sleep(3 * time.Minute)
	began := time.Now()
	list, code := s.statusEntries("")
	list = slices.DeleteFunc(list, func(e findings.Episode) bool { return e.Kind == findings.OpenToNetwork })
	if code != 1 || len(list) != 1 || list[0].Kind != findings.ServerDown || time.Since(began) > 5*time.Second {
		t.Errorf("without a server, after %s: exit code %d, %+v", time.Since(began), code, list)
	}
	history, _ := s.statusEntries("--from 12h")
	history = slices.DeleteFunc(history, func(e findings.Episode) bool { return e.Subject != "billing" })
	if len(history) != 2 || history[0].Until.IsZero() || history[1].Until.IsZero() {
		t.Errorf("after a restart of all servers, the history of the group is %+v, want two entries that have ended", history)
	}
}
