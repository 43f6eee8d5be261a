// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"fmt"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// These attributes make a consumer group a consumer lane, which gets some messages instead of its base group. Goddard
// only.
const (
	AttrLaneOf       = "lane.of"       // the name of the base group
	AttrLaneFilter   = "lane.filter"   // the SQL92 expression that selects the messages of the lane
	AttrLanePercent  = "lane.percent"  // the lane's share of the messages, instead of a filter
	AttrLaneFallback = "lane.fallback" // how long the lane may have no member, or FallbackNever
)

const (
	// FallbackNever is the value of AttrLaneFallback for a lane that keeps its messages while it has no member.
	FallbackNever = "never"
	// DefaultLaneFallback applies to a lane without the attribute AttrLaneFallback.
	DefaultLaneFallback = time.Minute
	// MaxLaneConditions limits the cost of a lane's filter. Each read of a family evaluates the filters of all lanes.
	MaxLaneConditions = 32
	// PendingLanes names the messages that a master still has to return from consumer lanes to their base groups.
	PendingLanes = "messages of consumer lanes"
)

// LaneDefinition holds the values of the attributes of a consumer lane.
type LaneDefinition struct {
	Base     string
	Filter   string
	Percent  int           // applies if Filter is ""
	Fallback time.Duration // 0 means never
}

// LaneOf returns the base group of a consumer lane. It returns "" if c is nil or is no lane.
func (c *SubscriptionGroupConfig) LaneOf() string {
	if c == nil {
		return ""
	}
	return c.Attributes[AttrLaneOf]
}

// Lane returns the definition of a consumer lane. An attribute with an invalid value counts as missing.
func (c *SubscriptionGroupConfig) Lane() LaneDefinition {
	d := LaneDefinition{Base: c.LaneOf(), Filter: c.Attributes[AttrLaneFilter], Fallback: DefaultLaneFallback}
	if percent, err := ParseLanePercent(c.Attributes[AttrLanePercent]); err == nil {
		d.Percent = percent
	}
	if fallback, err := ParseLaneFallback(c.Attributes[AttrLaneFallback]); err == nil {
		d.Fallback = fallback
	}
	return d
}

// Takes returns which messages the lane takes: its filter, or its share such as "5%".
func (d LaneDefinition) Takes() string {
	if d.Filter != "" {
		return d.Filter
	}
	return strconv.Itoa(d.Percent) + "%"
}

// FallbackText returns Fallback as a value of AttrLaneFallback.
func (d LaneDefinition) FallbackText() string {
	if d.Fallback == 0 {
		return FallbackNever
	}
	return d.Fallback.String()
}

// ParseLanePercent parses a value of AttrLanePercent.
func ParseLanePercent(text string) (int, error) {
	percent, err := strconv.Atoi(text)
	if err != nil || len(text) > len("100") || percent < 0 || percent > 100 {
		return 0, fmt.Errorf("%s is %.40q: want a whole number from 0 to 100", AttrLanePercent, text)
	}
	return percent, nil
}

// ParseLaneFallback parses a value of AttrLaneFallback. It returns 0 for FallbackNever.
func ParseLaneFallback(text string) (time.Duration, error) {
	if text == FallbackNever {
		return 0, nil
	}
	fallback, err := textvalue.Duration(text)
	if err != nil || len(text) > 40 || fallback < time.Second {
		return 0, fmt.Errorf("%s is %.40q: want a time of at least 1s, such as 30s or 5m, or %s",
			AttrLaneFallback, text, FallbackNever)
	}
	return fallback, nil
}

// Values of LaneStatus.State.
const (
	LaneStarting   = "starting"    // the lane is defined, and does not get messages yet
	LaneActive     = "active"      // the lane gets the messages that match
	LaneFallenBack = "fallen-back" // the lane has no member, and the base gets its messages
	LaneDeleted    = "deleted"     // the broker still returns messages of the deleted lane to the base
)

// LaneStatus is the state of a consumer lane at one master.
type LaneStatus struct {
	Lane     string `json:"lane"`
	Base     string `json:"base"`
	State    string `json:"state"`
	Takes    string `json:"takes,omitempty"`    // see LaneDefinition.Takes; "" for a deleted lane
	Fallback string `json:"fallback,omitempty"` // see LaneDefinition.FallbackText; "" for a deleted lane
	// Undeletable is the reason why the master would refuse to delete the lane now, or "".
	Undeletable string `json:"undeletable,omitempty"`
	// Share is the percentage of the messages that an active lane really takes, which other lanes can make lower than
	// Takes. Messages that the filter of an older lane selects do not count. Share is nil for a lane with a filter.
	Share *float64 `json:"share,omitempty"`
	// Keeps says which messages the lane cannot hand back to its base, and why. It is "" if there are none.
	Keeps string `json:"keeps,omitempty"`
	// Unfinished is false if the lane takes 0 percent, and has finished all its messages and retries.
	Unfinished bool `json:"unfinished,omitempty"`
}

// ShareText returns Share as a text such as "12.5%", or "" if it is nil.
func (s *LaneStatus) ShareText() string {
	if s.Share == nil {
		return ""
	}
	return strconv.FormatFloat(*s.Share, 'f', -1, 64) + "%"
}

// CheckLaneConditions returns an error if the filter of a lane costs more than MaxLaneConditions.
func CheckLaneConditions(cost int) error {
	if cost > MaxLaneConditions {
		return fmt.Errorf("the filter is too expensive to evaluate for each message: it counts as %d conditions, "+
			"and at most %d are allowed (a CONTAINS counts as 16)", cost, MaxLaneConditions)
	}
	return nil
}
