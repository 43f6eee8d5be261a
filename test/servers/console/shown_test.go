// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/accessops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// frozen is a client that answers no request.
type frozen struct{}

func (frozen) ServeCommand(*remoting.Exchange) {}

// joinFrozen lets a frozen member join the group billing, and pull the messages of the topic orders.
func (r *rig) joinFrozen() {
	r.t.Helper()
	masters, err := r.console.Admin.Masters(r.t.Context(), admin.Target{})
	if err != nil {
		r.t.Fatal(err)
	}
	c := remoting.NewClient(frozen{}, nil, remoting.DefaultConfig())
	r.t.Cleanup(func() { _ = c.Close() })
	heartbeat := protocol.HeartbeatData{ClientID: "frozen", ConsumerDataSet: []protocol.ConsumerData{{
		GroupName:           "billing",
		ConsumeType:         protocol.ConsumePassively,
		MessageModel:        protocol.Clustering,
		SubscriptionDataSet: []*protocol.SubscriptionData{{Topic: "orders", SubString: protocol.SubscribeAll}},
	}}}
	pull := &protocol.PullRequest{Group: []byte("billing"), Topic: []byte("orders"), MaxMessages: 32, RequestSource: -1}
	for _, req := range []*remoting.Command{
		{Code: protocol.HeartBeat, Body: javajson.Marshal(&heartbeat, javajson.Bare)},
		{Code: protocol.PullMessage, Header: pull}, // This one gets the reset with which the group has begun.
		{Code: protocol.PullMessage, Header: pull},
	} {
		if _, err := c.Call(r.t.Context(), masters[0].Addr, req); err != nil {
			r.t.Fatal(err)
		}
	}
}

func TestFrozenMemberIsTheCauseAndNoMessage(t *testing.T) {
	t.Parallel()
	r := startWithTopic(t, options{broker: func(c *broker.Config) {
		c.Groups.Check.Every, c.Groups.Check.Stuck = 20*time.Millisecond, 50*time.Millisecond
	}})
	r.must("POST", "/groups", map[string]any{"name": "billing"}, nil)
	r.must("PUT", "/groups/billing/offsets", map[string]any{"topic": "orders", "to": "beginning"}, nil)
	r.sendOrders("a", "b")
	r.joinFrozen()
	testrun.Eventually(t, "the overview names the member", func() bool {
		_, text := r.call("GET", "/overview", nil, nil)
		return strings.Contains(text, "Member frozen does not respond")
	})
	var p groupops.GroupPage
	r.must("GET", "/groups/billing", nil, &p)
	if len(p.Blocked) > 0 || len(p.Reasons) != 1 || !strings.Contains(p.Reasons[0].Text, "Member frozen does not respond") {
		t.Errorf("blocked: %+v, reasons: %+v", p.Blocked, p.Reasons)
	}
}

// count starts the group billing, and returns how many messages it has handled.
func (r *rig) count(options ...client.ConsumerOption) *atomic.Int64 {
	r.t.Helper()
	var handled atomic.Int64
	r.consume(append(options, client.Subscribe("orders", client.Filter{}, func(context.Context, *client.Received) error {
		handled.Add(1)
		return nil
	}))...)
	return &handled
}

func (r *rig) awaitHandled(handled *atomic.Int64, want int64) {
	r.t.Helper()
	testrun.Eventually(r.t, fmt.Sprint("the group has handled and committed ", want, " messages"), func() bool {
		var p groupops.GroupPage
		r.must("GET", "/groups/billing", nil, &p)
		return handled.Load() == want && len(p.Queues) > 0 && p.Lag == 0
	})
}

func TestStoryAndCardAgree(t *testing.T) {
	t.Parallel()
	r := startWithTopic(t, options{})
	handled := r.count()
	r.sendOrders("first")
	r.awaitHandled(handled, 1)
	r.sendOrders("second")
	r.awaitHandled(handled, 2)
	row := r.find("topic=orders&text=second")
	var p messageops.MessagePage
	present := func() []messageops.Event {
		r.must("GET", row.Path(), nil, &p)
		return slices.DeleteFunc(p.Events, func(e messageops.Event) bool { return !e.Present })
	}
	if lines := present(); len(lines) != 1 || !strings.HasPrefix(lines[0].Text, "Consumed by") {
		t.Fatalf("the story ends with %+v", lines)
	}
	if page := r.page(row.Path()); strings.Contains(page, "consumed or skipped") {
		t.Errorf("the card has more doubts than the story: %+v", p.Groups)
	}
	for i, group := range []string{"billing", ""} {
		r.must("POST", row.Path()+"/resend", map[string]any{"group": group}, nil)
		r.awaitHandled(handled, int64(3+i))
		if lines := present(); len(lines) != 1 {
			t.Errorf("after a copy for %q, the story ends with %+v", group, lines)
		}
	}
}

func TestNewGroupLacksTheReplaysOfADeletedOne(t *testing.T) {
	t.Parallel()
	r := startWithTopic(t, options{})
	handled := r.count()
	r.sendOrders("a")
	r.awaitHandled(handled, 1)
	replay := map[string]any{"from": "1h", "confirm": "yes"}
	testrun.Eventually(t, "a replay starts", func() bool {
		status, _ := r.call("POST", "/groups/billing/replay", replay, nil)
		return status == http.StatusOK
	})
	var p groupops.GroupPage
	testrun.Eventually(t, "the replay ends", func() bool {
		r.must("GET", "/groups/billing", nil, &p)
		return len(p.Replays) == 1 && !p.Replays[0].Running()
	})
	r.must("DELETE", "/groups/billing?confirm=yes", nil, nil)
	r.call("POST", "/groups", map[string]any{"name": "billing"}, nil) // The member may have created it already.
	if r.must("GET", "/groups/billing", nil, &p); len(p.Replays) > 0 {
		t.Errorf("the new group has the replays %+v", p.Replays)
	}
}

func TestRefusedReplayHasTheTimesOfTheBrowser(t *testing.T) {
	t.Parallel()
	r := startBehind(t)
	body := strings.NewReader(`{"from": "2020-01-02 08:00:00", "until": "2020-01-01 09:30:00"}`)
	req, _ := http.NewRequest("POST", r.server.URL+api.Prefix+"/groups/billing/replay", body)
	req.SetBasicAuth("admin", r.console.FirstPassword())
	req.AddCookie(&http.Cookie{Name: "zone", Value: url.QueryEscape("Asia/Kathmandu")})
	if text := r.text(req); !strings.Contains(text, "2020-01-01T09:30:00+05:45") {
		t.Errorf("the refusal: %s", text)
	}
}

func TestQueuesOfATopicHavePages(t *testing.T) {
	t.Parallel()
	r := start(t)
	r.must("POST", "/topics", map[string]any{"name": "wide", "queues": api.PageSize + 3}, nil)
	first := r.page("/topics/wide")
	if rows := strings.Count(r.page(linkTo(first, "Next")), "<tr><td>broker-a</td>"); rows != 3 {
		t.Errorf("the second page has %d queues, want 3", rows)
	}
	var p topicops.TopicPage
	if r.must("GET", "/topics/wide", nil, &p); len(p.QueueRows) != api.PageSize+3 {
		t.Errorf("the API has %d queues, want all", len(p.QueueRows))
	}
}

func TestAuditLogNamesWhatWasRefused(t *testing.T) {
	t.Parallel()
	r := start(t)
	const password = "long enough"
	r.must("POST", "/users", map[string]any{"name": "eve", "password": password, "role": "viewer"}, nil)
	r.callAs("eve", password, "POST", "/topics", map[string]any{"name": "orders"}, nil)
	r.callAs("eve", password, "GET", "/audit", nil, nil)
	var log accessops.AuditPage
	r.must("GET", "/audit?refused=true&q=eve", nil, &log)
	var got []string
	for _, e := range log.Entries {
		got = append(got, e.User+": "+e.Action+" "+e.Object)
	}
	slices.Sort(got)
	if want := []string{"eve: create a topic orders", "eve: read the audit log "}; !slices.Equal(got, want) {
		t.Errorf("the log has %q, want %q", got, want)
	}
}

func TestLockOutEndsSessionsForGood(t *testing.T) {
	t.Parallel()
	r := start(t)
	const password = "long enough"
	r.must("POST", "/users", map[string]any{"name": "eve", "password": password, "role": "viewer"}, nil)
	jar, _ := cookiejar.New(nil)
	r.form("/login", url.Values{"name": {"eve"}, "password": {password}}, nil, jar)
	address, _ := url.Parse(r.server.URL)
	cookie := jar.Cookies(address)[0].Value
	if !r.console.Sessions.Valid(cookie) {
		t.Fatal("the login has failed")
	}
	lock := &auth.Command{Op: auth.OpUpdate, Name: "eve", Disabled: new(true)}
	if _, err := r.console.Users.Directory.Do(t.Context(), auth.Change{}, lock); err != nil {
		t.Fatal(err)
	}
	testrun.Eventually(t, "the session ends", func() bool { return !r.console.Sessions.Valid(cookie) })
}
