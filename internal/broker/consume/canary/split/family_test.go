// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package split

import (
	"fmt"
	"testing"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/filter"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func record(topic string, physicalOffset int64, name, value string) *message.Record {
	return &message.Record{
		Topic:          []byte(topic),
		PhysicalOffset: physicalOffset,
		Properties:     message.AppendProperty(nil, name, value),
	}
}

func TestOwner(t *testing.T) {
	t.Parallel()
	canary := Rule{Filter: "env = 'canary'"}
	f := NewFamily("base", []*Lane{
		{Name: "young", Periods: []Period{{Rule: Rule{Percent: 100}, Rank: 300, From: 300, To: 400}}},
		{Name: "old", Periods: []Period{
			{Rule: canary, Rank: 100, From: 100, To: 200, Limited: true, Topics: []string{"orders"}},
			{Rule: canary, Rank: 100, From: 350, Open: true},
		}},
	}, filter.Compile)
	batch := record("orders", 500, "env", "canary")
	batch.SysFlag = message.FlagInnerBatch
	for situation, c := range map[string]struct {
		r    *message.Record
		want string
	}{
		"before the first period":           {record("orders", 99, "env", "canary"), "base"},
		"at the start of a period":          {record("orders", 100, "env", "canary"), "old"},
		"at the end of a period":            {record("orders", 200, "env", "canary"), "base"},
		"another value":                     {record("orders", 150, "env", "prod"), "base"},
		"the filter cannot be evaluated":    {record("orders", 150, "other", "x"), "base"},
		"a topic that was not returned":     {record("refunds", 150, "env", "canary"), "base"},
		"only the younger lane is active":   {record("orders", 320, "env", "canary"), "young"},
		"both lanes match":                  {record("orders", 360, "env", "canary"), "old"},
		"a message imported from elsewhere": {record("orders", store.BeyondLog+1, "env", "canary"), "base"},
		"a batch in one record":             {batch, "base"},
	} {
		got := f.Base
		if lane := f.Owner(c.r); lane != nil {
			got = lane.Name
		}
		if got != c.want {
			t.Errorf("%s: the owner is %s, want %s", situation, got, c.want)
		}
	}
}

func TestShare(t *testing.T) {
	t.Parallel()
	share := func(percent int) *Family {
		lane := &Lane{Name: "canary", Periods: []Period{{Rule: Rule{Percent: percent}, Open: true}}}
		return NewFamily("base", []*Lane{lane}, filter.Compile)
	}
	small, large := share(5), share(25)
	for _, property := range []string{message.PropShardingKey, message.PropUniqueKey} {
		taken := 0
		for i := range int64(10_000) {
			key := fmt.Sprint("order-", i)
			if small.Owner(record("orders", i, property, key)) == nil {
				continue
			}
			taken++
			if large.Owner(record("refunds", i+7, property, key)) == nil {
				t.Fatalf("%s %s has left the lane although its share has grown", property, key)
			}
		}
		if taken < 400 || taken > 600 {
			t.Errorf("5%% by %s are %d of 10,000 messages", property, taken)
		}
	}
}
