// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/testcluster/freezer"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// fullMaster has no messages, and lets no notification wait. It answers no other requests than these and pops.
type fullMaster struct{ notifications atomic.Int32 }

func (m *fullMaster) ServeCommand(x *remoting.Exchange) {
	switch x.Request.Code {
	case protocol.Notification:
		m.notifications.Add(1)
		x.ReplyTo().Send(&remoting.Command{Header: header.Of(protocol.NotificationResponse{PollingFull: true})})
	case protocol.PopMessage:
		x.ReplyTo().Send(&remoting.Command{Code: protocol.PollingTimeout})
	default:
		x.ReplyTo().Skip()
	}
}

func TestFullMasterIsAskedOnceASecond(t *testing.T) {
	virtual.Test(t, testFullMasterIsAskedOnceASecond)
}

func testFullMasterIsAskedOnceASecond(t *testing.T) {
	r := start(t, options{brokers: 2})
	r.topic("T", 1, "")
	var master fullMaster
	l, server := testport.Listen(t), remoting.NewServer(&master, remoting.DefaultConfig())
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	(&freezer.Server{Addr: l.Addr().String()}).Register(t, r.cluster.NameServerText(), "DefaultCluster", "broker-z", "T", "U")
	r.simpleWorker(time.Hour, "T")
	time.Sleep(30 * time.Second)
	if n := master.notifications.Load(); n < 20 || n > 32 {
		t.Errorf("the master has got %d notifications in 30 s", n)
	}
}

func TestClientWhoseNotificationsAreRefusedGetsMessages(t *testing.T) {
	virtual.Test(t, testClientWhoseNotificationsAreRefusedGetsMessages)
}

func testClientWhoseNotificationsAreRefusedGetsMessages(t *testing.T) {
	r := start(t, options{brokers: 1, broker: func(c *broker.Config) { c.Pop.MaxPolls = 1 }})
	r.topic("T", 1, "")
	r.topic("U", 1, "")
	workers := []*worker{r.simpleWorker(time.Hour, "U")} // takes the only place
	time.Sleep(time.Second)
	workers = append(workers, r.simpleWorker(time.Hour, "T"))
	time.Sleep(5 * time.Second)
	r.jobsAt(r.brokers[0], 100)
	holds(t, 1100*time.Millisecond, workers, 0, 100)
}

func TestClientsThatShareAWatchGetMessages(t *testing.T) {
	virtual.Test(t, testClientsThatShareAWatchGetMessages)
}

func testClientsThatShareAWatchGetMessages(t *testing.T) {
	r := start(t, options{brokers: 1})
	r.topic("T", 1, "")
	r.topic("U", 1, "")
	c := r.connect()
	for i := range 210 { // Long filters use up the watches that the group gets for single clients.
		req := receiveOf("U", time.Hour)
		req.FilterExpression = &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: fmt.Sprint(strings.Repeat("x", 49<<10), i)}
		expect(t, pb.Code_MESSAGE_NOT_FOUND, c.receive(req))
	}
	workers := []*worker{r.simpleWorker(time.Hour, "T"), r.simpleWorker(time.Hour, "T")}
	time.Sleep(time.Second)
	r.jobsAt(r.brokers[0], 12)
	time.Sleep(100 * time.Millisecond)
	if a, b := workers[0].count(), workers[1].count(); a+b != 12 {
		t.Errorf("the workers hold %d and %d messages, want 12 together", a, b)
	}
}
