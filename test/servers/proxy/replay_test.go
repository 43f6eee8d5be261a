// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/cli"
)

func TestReplayReachesAGRPCGroup(t *testing.T) {
	t.Parallel()
	r := start(t, options{brokers: 1})
	r.topic("T", 1, "")
	c := r.connect()
	c.settings(consumerOf("G", "T"))
	req := receiveOf("T", time.Hour)
	req.FilterExpression = &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "wanted"}
	expect(t, pb.Code_MESSAGE_NOT_FOUND, c.receive(req))
	c.send(newMessage("T", "other", tagged("other")))
	c.send(newMessage("T", "first", tagged("wanted")))
	original := c.take(1, req)[0]
	expect(t, pb.Code_OK, c.ack("T", handleOf(original)))

	var out strings.Builder
	args := []string{"group", "replay", "G", "--from", "1h", "--timeout", "1m", "-n", r.cluster.NameServerText()}
	if code := cli.Run(t.Context(), args, strings.NewReader(""), &out, &out); code != 0 {
		t.Fatalf("exit code %d: %s", code, &out)
	}
	again := c.take(1, req)[0]
	sameID := again.SystemProperties.GetMessageId() == original.SystemProperties.GetMessageId()
	if string(again.Body) != "first" || again.Topic.GetName() != "T" || !sameID {
		t.Errorf("the copy is %v, want one of %v", again, original)
	}
	expect(t, pb.Code_OK, c.ack("T", handleOf(again)))
	expect(t, pb.Code_MESSAGE_NOT_FOUND, c.receive(req))
}
