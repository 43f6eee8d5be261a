// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/broker"
)

func TestRefusalsOfBrokersHaveCodeAndRemedy(t *testing.T) {
	t.Parallel()
	turnOff := func(c *broker.Config) { c.Timer.Recall, c.Filter.Properties = false, false }
	bothWays(t, options{broker: turnOff}, func(t *testing.T, r *rig) {
		r.topic("T", 1, "")
		c := r.connect()
		refused := func(resp response, code pb.Code, remedy string) {
			t.Helper()
			if expect(t, code, resp); !strings.Contains(resp.GetStatus().Message, remedy) {
				t.Errorf("%q lacks %q", resp.GetStatus().Message, remedy)
			}
		}
		handle := c.send(newMessage("T", "m", dueIn(time.Hour))).RecallHandle
		refused(answered(c.RecallMessage(c.ctx, &pb.RecallMessageRequest{Topic: named("T"), RecallHandle: handle})), pb.Code_FORBIDDEN, "recallMessageEnable")

		req := receiveOf("T", time.Hour)
		req.FilterExpression = &pb.FilterExpression{Type: pb.FilterType_SQL, Expression: "a = 1"}
		refused(c.receive(req), pb.Code_ILLEGAL_FILTER_EXPRESSION, "enablePropertyFilter")

		id := c.send(newMessage("T", "m", half)).TransactionId
		c.end("T", id, pb.TransactionResolution_ROLLBACK, pb.Code_OK)
		c.end("T", id, pb.TransactionResolution_COMMIT, pb.Code_PRECONDITION_FAILED)
	})
}
