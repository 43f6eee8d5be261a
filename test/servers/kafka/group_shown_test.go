// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// wantLines runs a command whose output must match some patterns, in which one space stands for any number.
func (s *site) wantLines(line string, patterns ...string) {
	s.t.Helper()
	output := s.run(line)
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + strings.ReplaceAll(pattern, " ", " +")).MatchString(output) {
			s.t.Errorf("%s: no line matches %q:\n%s", line, pattern, output)
		}
	}
}

// wantPage gets a page from the console of a single server. It must contain some texts.
func (s *site) wantPage(path string, texts ...string) {
	s.t.Helper()
	password := regexp.MustCompile(`password ([-\w]+) \(`).FindStringSubmatch(s.Servers[0].Output())[1]
	browser := http.Client{Transport: &http.Transport{DialContext: s.process.DialContext, DisableKeepAlives: true}}
	resp, err := browser.Get("http://admin:" + password + "@" + testsite.Host(0) + ":8080" + path)
	if err != nil {
		s.t.Fatal(err)
	}
	body, err := io.ReadAll(resp.Body)
	_ = resp.Body.Close()
	for _, text := range texts {
		if err != nil || resp.StatusCode != http.StatusOK || !strings.Contains(string(body), text) {
			s.t.Errorf("%s lacks %q: %s, %v: %s", path, text, resp.Status, err, body)
		}
	}
}

func TestConsoleShowsMembers(t *testing.T) { virtual.Test(t, testConsoleShowsMembers) }

func testConsoleShowsMembers(t *testing.T) {
	s := single(t)
	s.run("topic create orders -q 1")
	s.fill("orders", 1, 0, 10)
	m := s.dial(0).join("lake", "", "orders")
	s.dial(0).commit(nil, m, "orders", "", 4)
	const software = `"language":"Kafka","version":""`
	s.wantPage(api.Prefix+"/groups/lake", m.id, software, `"unreadMessages":6`)
	s.wantPage(api.Prefix+"/groups/lake/members/"+m.id, m.id, software, `"orders"`, `"offset":4`)
	s.wantPage("/groups/lake", `<td class="wide">Kafka </td>`)
	s.wantPage("/groups/lake/members/"+m.id, ">Kafka<", `>4</td><td class="number">–</td><td class="wide">–</td><td class="wide">–</td>`)
}

func TestSearchFindsNamesWithDots(t *testing.T) { virtual.Test(t, testSearchFindsNamesWithDots) }

func testSearchFindsNamesWithDots(t *testing.T) {
	s := single(t)
	w := s.dial(0)
	w.createTopic(nil, "v.1", 1)
	w.commit(nil, outsider("v.1.readers"), "v.1", "", 0)
	s.run("topic create %DLQ%v.1.readers -q 1")
	time.Sleep(time.Minute) // The console searches its last measurement.
	s.wantPage(api.Prefix+"/search?q=v.1", `"topics":["v|1"]`, `"groups":["v|1|readers"]`)
	s.wantPage(api.Prefix+"/search?q=%25DLQ%25v.1.readers", `"topics":["%DLQ%v|1|readers"]`)
}

func TestCommandsShowMembers(t *testing.T) { virtual.Test(t, testCommandsShowMembers) }

func testCommandsShowMembers(t *testing.T) {
	s := cluster(t)
	s.run("topic create orders -q 1")
	s.fill("orders", 3, 0, 7)
	s.reader("lake", "orders")
	s.await("all is committed", func() bool { v := s.view("lake"); return len(v.Progress) == 3 && len(v.Members) == 1 && v.Lag == 0 })
	id := s.view("lake").Members[0].Client
	s.wantLines("group describe lake", ` Kafka - ok$`, `^orders broker-a 0 3 3 0 .* `+id+` - -$`)
	s.wantLines("client list", ` Kafka -$`)
	s.wantLines("client describe lake "+id, `, Kafka$`, `^orders broker-a:0 3 - - -$`, `^orders broker-b:0 2 - - -$`, `^orders broker-c:0 2 - - -$`)

	fresh := s.dial(0).join("fresh", "", "orders")
	s.wantLines("client describe fresh "+fresh.id, `^orders broker-a:0 - - - -$`)
}

// A new master does not report the group at first, because members may still find it.
func TestStatusClaimsNoExactBacklogInAFailover(t *testing.T) {
	virtual.Test(t, testStatusClaimsNoExactBacklogInAFailover)
}

func testStatusClaimsNoExactBacklogInAFailover(t *testing.T) {
	s := cluster(t)
	s.run("topic create orders -q 1")
	s.fill("orders", 3, 0, 6)
	w := s.dial(0)
	m := w.join("lake", "", "orders")
	w.commit(nil, m, "orders", "", 1, 1, 1)
	w.leave(m)
	says := func(text string) func() bool {
		return func() bool {
			time.Sleep(5 * time.Second)
			output, _ := s.try("", "status")
			return strings.Contains(strings.Join(strings.Fields(output), " "), text)
		}
	}
	s.await("the backlog is reported", says("Unread: at least 3,"))
	s.Servers[1].Kill()
	s.await("the other masters report their part", says("Unread: at least 2,"))
	s.await("the new master reports its part", says("Unread: at least 3,"))
}
