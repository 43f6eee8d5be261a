// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestConfine(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		now      OffsetChange
		want, at int64
	}{
		"nothing has changed":          {OffsetChange{From: 5, To: 20, afterNewest: 100}, 20, latest},
		"messages have arrived":        {OffsetChange{From: 5, To: 60, afterNewest: 900}, 20, 100},
		"the group has passed the end": {OffsetChange{From: 30, To: 60, afterNewest: 900}, 30, 100},
		"the messages have expired":    {OffsetChange{From: 5, First: 40, To: 60, afterNewest: 900}, 40, 100},
		"the queue is new":             {OffsetChange{QueueID: 1, To: 60, afterNewest: 900}, 0, 100},
	} {
		broker := admin.Broker{Name: "a"}
		shown := &OffsetPlan{at: new(latest), Changes: []OffsetChange{{Broker: broker, From: 5, To: 20, afterNewest: 100}}}
		bounds := shown.Fix()
		row.now.Broker = broker
		plan := &OffsetPlan{at: new(latest), Changes: []OffsetChange{row.now}}
		err := plan.Confine(t.Context(), nil, func(name string) (int64, bool) {
			value, found := bounds[name]
			return value, found
		})
		if err != nil {
			t.Fatal(err)
		}
		plan.Fix()
		at, data := plan.byTime([]*OffsetChange{&plan.Changes[0]})
		var body protocol.ResetOffsetBody
		if err := javajson.Unmarshal(data, &body); err != nil {
			t.Fatal(err)
		}
		sent, found := body.OffsetTable[protocol.MessageQueue{BrokerName: "a", QueueID: row.now.QueueID}]
		if !found || sent != row.want || at != row.at {
			t.Errorf("%s: the request has the offsets %v and the time %d, want %d and %d", name, body.OffsetTable, at, row.want, row.at)
		}
	}
}
