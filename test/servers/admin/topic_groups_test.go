// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// rackedSite is a cluster in virtual time whose servers are in three racks.
type rackedSite struct {
	*testsite.Site
	t       *testing.T
	process *virtual.Process // is the machine of the clients and the commands
	conn    *admin.Conn
}

// startRacked starts a cluster with one broker group for each server.
func startRacked(t *testing.T, servers int) *rackedSite {
	s := &rackedSite{Site: testsite.New(t), t: t}
	s.process = s.Process("10.9.0.1")
	var hosts []string
	for i := range servers {
		hosts = append(hosts, testsite.Host(i))
	}
	for range servers {
		s.addServer(hosts...)
	}
	s.AwaitFormed(testsite.Members{NameServers: s.NameServers()})
	var err error
	s.conn, err = admin.New(admin.Config{NameServers: s.NameServers(), Dial: s.process.Dial})
	s.must(err)
	t.Cleanup(func() { _ = s.conn.Close() })
	return s
}

func (s *rackedSite) addServer(join ...string) {
	s.Start("server", "--replicas", "2", "--rack", fmt.Sprint("rack", len(s.Servers)%3), "--join", strings.Join(join, ","),
		"--set", "mappedFileSizeCommitLog=16777216")
}

func (s *rackedSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *rackedSite) try(line, input string) (output string, ok bool) {
	var out strings.Builder
	args := append(strings.Fields(line), "-n", strings.Join(s.NameServers(), ";"))
	code := cli.Run(cli.WithEnv(s.t.Context(), s.Env(s.process)), args, strings.NewReader(input), &out, &out)
	return out.String(), code == 0
}

func (s *rackedSite) run(line, input string) string {
	s.t.Helper()
	output, ok := s.try(line, input)
	if !ok {
		s.t.Fatalf("%s: %s", line, output)
	}
	return output
}

func (s *rackedSite) options() client.Option {
	return client.Options(client.NameServers(s.NameServers()...), client.Dialer(s.process.Dial),
		client.ClientIP("10.9.0.1"), client.Logger(slog.New(slog.DiscardHandler)))
}

// wantGroups checks that a topic has a number of broker groups, with masters in as many racks as possible. It returns
// the queues at each group.
func (s *rackedSite) wantGroups(topic string, want int) map[string]int32 {
	s.t.Helper()
	data, err := s.conn.TopicRoute(s.t.Context(), topic)
	s.must(err)
	placement, err := clusteradmin.Placement(s.t.Context(), s.conn)
	s.must(err)
	queues := topicadmin.WriteQueues(data.QueueDatas)
	racks := map[string]bool{}
	for group := range queues {
		racks[placement.Server(placement.Group(group).Master().Server).Rack] = true
	}
	if len(queues) != want || len(racks) != min(want, 3) {
		s.t.Errorf("topic %s has the queues %v in %d racks, want %d groups", topic, queues, len(racks), want)
	}
	return queues
}

func TestTopicsOfSixGroups(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startRacked(t, 6)
		time.Sleep(time.Minute) // The masters move to their preferred servers.
		s.checkFirstUse()
		s.checkCreation()
		s.checkExpansion()
		s.checkReports()
		s.checkApply()
		s.checkPrograms()
		s.checkConsole()
		s.checkReplies()
	})
}

// checkFirstUse checks that topics which a producer begins to use at the same time get groups of their own. It needs
// groups with equal loads, because the topics would otherwise all get those with the lowest. It leaves the loads equal.
func (s *rackedSite) checkFirstUse() {
	p, err := client.NewProducer(s.options(), client.SendRetries(0))
	s.must(err)
	defer func() { _ = p.Close() }()
	topics := []string{"one", "two", "three", "four", "five", "six"}
	errs := make([]error, len(topics))
	var sending sync.WaitGroup
	for i, topic := range topics {
		sending.Go(func() {
			for n := 0; n < 24 && errs[i] == nil; n++ {
				_, errs[i] = p.Send(s.t.Context(), &client.Message{Topic: topic, Body: []byte("x")})
			}
		})
	}
	sending.Wait()
	s.must(errors.Join(errs...))
	time.Sleep(time.Second)
	used := map[string]int32{}
	for _, topic := range topics {
		maps.Copy(used, s.wantGroups(topic, 3))
	}
	if len(used) <= 3 {
		s.t.Errorf("all topics are on %v", used)
	}
	s.run("topic delete --yes "+strings.Join(topics, " "), "")
}

func (s *rackedSite) checkCreation() {
	s.run("topic create first second", "")
	both := s.wantGroups("first", 3)
	maps.Copy(both, s.wantGroups("second", 3))
	if len(both) != 6 {
		s.t.Errorf("two topics use only the groups %v", both)
	}
	if output := s.run("topic create first --if-not-exists", ""); output != "" {
		s.t.Errorf("a repeated creation prints %q", output)
	}
	s.run("topic update first --retention 7d", "")
	s.wantGroups("first", 3)

	s.run("topic create wide --groups 5", "")
	s.wantGroups("wide", 5)
	s.run("topic create ordered --order", "")
	if queues := slices.Collect(maps.Values(s.wantGroups("ordered", 1))); queues[0] != 24 {
		s.t.Errorf("an ordered topic has %d queues, want 24", queues[0])
	}
	s.run("topic create deduplicated --dedup-window 1m", "")
	s.wantGroups("deduplicated", 1)
	if output, ok := s.try("mqadmin updateTopic -c DefaultCluster -t classic", ""); !ok {
		s.t.Fatal(output)
	}
	s.wantGroups("classic", 6)

	for line, want := range map[string]string{
		"topic create bad --groups 0":                   "at least 1",
		"topic create bad --groups 2 --broker broker-a": "excludes --broker",
		"topic create bad --groups 2 --order":           "gets one broker group",
		"topic expand deduplicated --groups 2":          "--broker",
	} {
		if output, ok := s.try(line, ""); ok || !strings.Contains(output, want) {
			s.t.Errorf("%s, want an error with %q: %s", line, want, output)
		}
	}
}

func (s *rackedSite) checkExpansion() {
	s.run("topic expand second --queues 12", "")
	s.wantGroups("second", 3)
	s.run("topic expand second --groups 4", "")
	if queues := s.wantGroups("second", 4); slices.Min(slices.Collect(maps.Values(queues))) != 12 {
		s.t.Errorf("the widened topic has the queues %v", queues)
	}
	s.run("topic expand second", "")
	s.wantGroups("second", 6)
}

// checkReports checks what the commands say if a topic does not simply get the groups that they ask for.
func (s *rackedSite) checkReports() {
	s.run("topic create empty narrow", "")
	for _, step := range []struct {
		line string
		ok   bool
		want string
	}{
		{"topic create empty --groups 5", true, "without messages: it now has 5 broker groups instead of 3"},
		{"topic create empty --groups 5", false, "already exists"},
		{"topic expand empty --groups 1", false, "the number of broker groups of topic empty is already 5"},
		{"topic expand empty --groups 1 --queues 2", false, "an expansion removes none"},
		{"topic create widest --groups 9", true, "gets 6 broker groups instead of 9"},
		{"topic expand widest --groups 9", false, "no more are available"},
		{"topic expand narrow --groups 9", true, "gets 6 broker groups instead of 9"},
	} {
		if output, ok := s.try(step.line, ""); ok != step.ok || !strings.Contains(output, step.want) {
			s.t.Errorf("%+v: %s", step, output)
		}
	}
	if output := s.run("topic create plain --groups 2", ""); strings.Contains(output, "instead of") {
		s.t.Errorf("a plain creation prints %s", output)
	}
}

func (s *rackedSite) checkApply() {
	const file = "topics: [{name: applied, queues: 2}, {name: asked, queues: 2, brokerGroups: 4}]"
	s.run("cluster apply -", file)
	exported := s.run("cluster export", "")
	s.run("cluster apply -", file)
	s.run("cluster apply -", exported)
	s.wantGroups("applied", 3)
	s.wantGroups("asked", 4)
	if again := s.run("cluster export", ""); again != exported {
		s.t.Errorf("a second apply has changed\n%s\nto\n%s", exported, again)
	}
}

func (s *rackedSite) checkPrograms() {
	ctx := s.t.Context()
	a, err := client.NewAdmin(s.options())
	s.must(err)
	defer func() { _ = a.Close() }()
	for range 2 { // An application creates its topic at each start.
		s.must(a.CreateTopic(ctx, "program", 4))
		s.wantGroups("program", 3)
	}

	p, err := client.NewProducer(s.options(), client.SendRetries(0))
	s.must(err)
	defer func() { _ = p.Close() }()
	for range 48 {
		_, err := p.Send(ctx, &client.Message{Topic: "used", Body: []byte("x")})
		s.must(err)
	}
	time.Sleep(time.Second)
	s.wantGroups("used", 3)

	s.run("topic create single halfway --groups 1 --queues 4", "")
	s.run("produce single x", "")
	for topic, want := range map[string]int{"single": 1, "halfway": 3} {
		s.must(a.CreateTopic(ctx, topic, 4))
		s.wantGroups(topic, want)
	}
}

func (s *rackedSite) checkConsole() {
	server := s.Servers[0]
	password := regexp.MustCompile(`user admin, password (\S+)`).FindStringSubmatch(server.Output())
	if password == nil {
		s.t.Fatal("the server has printed no password")
	}
	web := &http.Client{Transport: &http.Transport{DialContext: s.process.DialContext}}
	defer web.CloseIdleConnections()
	for _, step := range []struct {
		asked, groups int
		want          string
	}{
		{2, 2, `"Topic console was created."`},
		{9, 6, "It now has 6 broker groups instead of 2. Of the 9 broker groups"},
	} {
		body := strings.NewReader(fmt.Sprintf(`{"name": "console", "brokerGroups": %d}`, step.asked))
		req, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, "http://"+server.Host+":8080/api/v1/topics", body)
		s.must(err)
		req.SetBasicAuth("admin", password[1])
		req.Header.Set("Content-Type", "application/json")
		resp, err := web.Do(req)
		s.must(err)
		answer, err := io.ReadAll(resp.Body)
		s.must(errors.Join(err, resp.Body.Close()))
		if !strings.Contains(string(answer), step.want) {
			s.t.Errorf("%+v: %s", step, answer)
		}
		s.wantGroups("console", step.groups)
	}
}

// checkReplies has replies sent to all six groups, while the requester is connected to one.
func (s *rackedSite) checkReplies() {
	s.run("topic create quotes --groups 1", "")
	service, err := client.NewProducer(s.options(), client.SendRetries(0))
	s.must(err)
	defer func() { _ = service.Close() }()
	answer := func(ctx context.Context, m *client.Received) error {
		if err := service.Reply(ctx, m, m.Body); err != nil {
			s.t.Error(err)
		}
		return nil
	}
	c, err := client.NewConsumer("prices", s.options(), client.Subscribe("quotes", client.Tags("*"), answer))
	s.must(err)
	s.must(c.Start(s.t.Context()))
	defer func() { _ = c.Close() }()
	requester, err := client.NewProducer(s.options())
	s.must(err)
	defer func() { _ = requester.Close() }()
	for i := range 18 {
		ctx, cancel := context.WithTimeout(s.t.Context(), 20*time.Second)
		reply, err := requester.Request(ctx, &client.Message{Topic: "quotes", Body: fmt.Append(nil, i)})
		cancel()
		if err != nil || string(reply.Body) != fmt.Sprint(i) {
			s.t.Fatalf("request %d: %v, %v", i, reply, err)
		}
	}
}

func TestTopicsOfGrowingCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startRacked(t, 3)
		grow := func() {
			s.addServer(testsite.Host(0))
			time.Sleep(15 * time.Second)
			s.run("cluster rebalance --yes --rate 0", "")
			time.Sleep(time.Minute)
		}
		s.run("topic create old", "")
		grow()
		s.run("topic create new", "")
		grow()
		s.wantGroups("old", 5)
		data, err := s.conn.TopicRoute(t.Context(), "new")
		if err != nil || len(data.QueueDatas) != 3 {
			t.Errorf("a topic with three of four groups has the route %+v after a rebalance: %v", data, err)
		}
	})
}
