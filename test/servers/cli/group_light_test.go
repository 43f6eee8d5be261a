// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestGroupsOfLightQueuesCount(t *testing.T) {
	t.Parallel()
	const group = "%LMQ%phone"
	r := startKind(t, "pull", false)
	b := admin.Broker{Name: "broker-a", Addr: r.cluster.Brokers[0].Addr}
	commit := func(offset int64) {
		for _, queue := range []string{"%LMQ%a", "%LMQ%b"} {
			r.must(groupadmin.Commit(t.Context(), r.conn, b, group, queue, 0, offset))
		}
	}
	commit(0)
	r.shows("group list", group)
	for range 3 {
		r.ask(protocol.SendMessageV2, &protocol.SendRequest{
			ProducerGroup: []byte("P"),
			Topic:         []byte("T"),
			DefaultTopic:  []byte{},
			Properties:    message.AppendProperty(nil, message.PropMultiDispatch, "%LMQ%a,%LMQ%b"),
		}, []byte("m"))
	}
	r.shows("group list --long -o json", group+`","members":0,"lag":6,"waitingMs":[1-9]`)
	r.shows("group describe "+group, `%LMQ%b +broker-a +0 +0 +3 +3`)
	r.shows("group update "+group+" --orderly", "always has the default settings")
	for _, step := range []struct{ offset, unread int64 }{{1, 4}, {3, 0}} {
		commit(step.offset)
		left, err := clusteradmin.ReadRemaining(t.Context(), r.conn, b)
		r.must(err)
		plan, err := change.Make(t.Context(), r.conn, admin.Target{}, &change.DeleteGroup{Group: group, Offsets: true}, change.Answer{})
		r.must(err)
		behind := int64(0)
		for _, item := range plan.Lost {
			behind += item.Count
		}
		if left.Unread[group].Messages != step.unread || left.Empty() != (step.unread == 0) || behind != step.unread {
			t.Errorf("%+v: a drain waits for %+v, and a deletion warns of %d messages", step, left, behind)
		}
	}
}
