// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"fmt"
	"math"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var boolean = oneOf("true", "false")

// ReadQueuesTarget is the number of readable queues that a topic will have when the others are consumed. Brokers set and
// remove this attribute themselves.
const ReadQueuesTarget = "read.queues.target"

// Topic has the attributes of topics.
var Topic = Table{
	"queue.type":     {Default: "SimpleCQ", Fixed: true, Check: oneOf("SimpleCQ", "BatchCQ")},
	"cleanup.policy": {Default: "DELETE", Fixed: true, Check: oneOf("DELETE", "COMPACTION")},
	"message.type":   {Default: "NORMAL", Check: oneOf("UNSPECIFIED", "MIXED", "TRANSACTION", "PRIORITY", "FIFO", "DELAY", "LITE", "NORMAL")},

	ReserveTime:    {Default: "-1", Check: timeIn(time.Hour), unit: time.Hour},
	LiteExpiration: {Default: "-1", Check: timeIn(time.Minute), unit: time.Minute, needs: "message.type=LITE"},

	ReadQueuesTarget:         {Own: true, Check: number(0, protocol.MaxQueues)},
	ReserveAssumed:           {Own: true, Check: number(1, protocol.NoDeadline-1)},
	"trace":                  {Own: true, Default: "false", Check: boolean},
	LocalTime:                {Own: true, Default: "-1", Check: checkLocalTime, named: true, unit: time.Hour},
	protocol.AttrDedupWindow: {Own: true, Check: func(text string) error { _, err := protocol.ParseDedupWindow(text); return err }},
	protocol.AttrDedupBy:     {Own: true, Check: oneOf(protocol.DedupByID, protocol.DedupByKey), needs: protocol.AttrDedupWindow},

	protocol.AttrQueueNumbers: {Own: true, Check: checkQueueNumbers, named: true},
}

const liteParent = "lite.bind.topic"

// fullFormat is dataformat.Full. A Java broker would ignore such an attribute, and deliver to the wrong consumers.
const fullFormat = 9

// prefetchFormat is dataformat.V11. Earlier servers refuse a group with the attribute, and do not say which member is waiting.
const prefetchFormat = 11

// Group has the attributes of consumer groups.
var Group = Table{
	"priority.factor":                   {Check: number(0, 100)},
	liteParent:                          {Check: anyText},
	"lite.sub.wildcard":                 {Check: anyText, understood: []string{"true"}, needs: liteParent},
	"lite.sub.model":                    {Check: oneOf("Shared", "Exclusive"), needs: liteParent},
	"lite.sub.client.quota":             {Check: number(-1, math.MaxInt64), needs: liteParent},
	"lite.sub.client.max.event.cnt":     {Check: number(10, math.MaxInt64), ignored: "Goddard has no queue of events for a client"},
	"lite.sub.reset.offset.exclusive":   {Check: anyCase(boolean), understood: []string{"true", "false"}, needs: "lite.sub.model=Exclusive"},
	"lite.sub.reset.offset.unsubscribe": {Check: anyCase(boolean), understood: []string{"true", "false"}, needs: liteParent},

	protocol.AttrOrderBy: {Own: true, Check: checkOrder, named: true},
	protocol.AttrHoldLog: {Own: true, Check: boolean},

	protocol.AttrHoldExcept: {Own: true, Check: checkHoldExcept, named: true},

	protocol.AttrLaneOf:       {Own: true, Format: fullFormat, Check: protocol.CheckGroup},
	protocol.AttrLaneFilter:   {Own: true, Format: fullFormat, Check: checkLaneFilter, named: true},
	protocol.AttrLanePercent:  {Own: true, Format: fullFormat, Check: checkLanePercent, named: true},
	protocol.AttrLaneFallback: {Own: true, Format: fullFormat, Check: checkLaneFallback, named: true},

	protocol.AttrPausedMembers: {Own: true, Format: fullFormat, Check: protocol.CheckPausedMembers},
	protocol.AttrDeliverTo:     {Own: true, Format: fullFormat, Check: checkDeliverTo, named: true},
	protocol.AttrMemberExpiry:  {Own: true, Format: fullFormat, Check: checkMemberExpiry, named: true, needs: "deliver.to=all"},

	protocol.AttrPrefetch: {Own: true, Format: prefetchFormat, Check: number(0, protocol.MaxPrefetch)},
}

func checkOrder(text string) error {
	if text != protocol.OrderByQueue && text != protocol.OrderByKey {
		return fmt.Errorf("%s is %.40q: want queue or key", protocol.AttrOrderBy, text)
	}
	return nil
}

func checkQueueNumbers(text string) error {
	_, err := protocol.ParseQueueNumbers(text)
	return err
}
