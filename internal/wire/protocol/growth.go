// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// The growth of an ordered topic, which only Goddard has. Package broker/consume/growth has the design.

import (
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"
)

const (
	// AttrGrowth is the attribute of a topic that has grown. Its value is Growth.String. Only brokers write it.
	AttrGrowth = "queue.growth"
	// SettleField is a header field of UpdateAndCreateTopic. It has the GrowthStep.Settle of a growth that the request
	// begins, in the format of time.Duration.
	SettleField = "goddardSettle"

	// DefaultSettle is twice the interval at which clients refresh their routes.
	DefaultSettle = time.Minute
	// MaxSettle is the longest GrowthStep.Settle.
	MaxSettle = time.Hour
	// MaxGrownQueues is the number of queues to which a topic can grow. It limits the size of AttrGrowth.
	MaxGrownQueues = 2048
)

// ErrWouldReorder is the cause for which a broker refuses to move the keys of an ordered topic without ConsentDisorder.
const ErrWouldReorder Cause = "the change could put messages out of order"

// GrowthPhase is how far a GrowthStep has come.
type GrowthPhase string

// Values of GrowthPhase, in their order.
const (
	GrowthSettling GrowthPhase = "settling" // the messages of the new queues are stored in their parents
	GrowthOpening  GrowthPhase = "opening"  // the new queues take messages, but the ends of their parents are not recorded
	GrowthDone     GrowthPhase = "done"
)

// GrowthStep is one multiplication of a topic's queues.
type GrowthStep struct {
	// From is the number of queues before the step. The parent of a new queue is its id modulo From.
	From  int32
	Phase GrowthPhase
	// Settle is the length of the phase GrowthSettling, and is set only in that phase.
	Settle time.Duration
	// Ends has an offset for each parent in the phase GrowthDone. No later message has a key of the parent's children.
	Ends []int64
}

// Growth lists the growths of a topic, the oldest first. Only the last one can be unfinished. It is never modified.
type Growth []GrowthStep

// String returns a text such as "2:170+168/4:settling-1m0s".
func (g Growth) String() string {
	steps := make([]string, len(g))
	for i, s := range g {
		state := string(s.Phase)
		switch s.Phase {
		case GrowthSettling:
			state += "-" + s.Settle.String()
		case GrowthDone:
			ends := make([]string, len(s.Ends))
			for id, end := range s.Ends {
				ends[id] = strconv.FormatInt(end, 10)
			}
			state = strings.Join(ends, "+")
		}
		steps[i] = fmt.Sprintf("%d:%s", s.From, state)
	}
	return strings.Join(steps, "/")
}

// GrowthOf returns the growths in the attributes of a topic. An invalid value counts as none.
func GrowthOf(attributes map[string]string) (g Growth) {
	if attributes[AttrGrowth] == "" {
		return nil
	}
	for text := range strings.SplitSeq(attributes[AttrGrowth], "/") {
		step, valid := parseGrowthStep(text)
		if !valid || g.Unfinished() || (len(g) > 0 && !Multiplies(g.Last().From, step.From)) {
			return nil
		}
		g = append(g, step)
	}
	return g
}

func parseGrowthStep(text string) (step GrowthStep, valid bool) {
	number, state, _ := strings.Cut(text, ":")
	from, err := strconv.ParseInt(number, 10, 32)
	if err != nil || from < 1 || from >= MaxGrownQueues {
		return step, false
	}
	step.From = int32(from)
	if settle, found := strings.CutPrefix(state, string(GrowthSettling)+"-"); found {
		step.Phase = GrowthSettling
		step.Settle, err = ParseSettle(settle)
		return step, err == nil
	}
	if state == string(GrowthOpening) {
		step.Phase = GrowthOpening
		return step, true
	}
	step.Phase = GrowthDone
	for number := range strings.SplitSeq(state, "+") {
		end, err := strconv.ParseInt(number, 10, 64)
		if err != nil || end < 0 {
			return step, false
		}
		step.Ends = append(step.Ends, end)
	}
	return step, len(step.Ends) == int(from)
}

// ParseSettle parses a GrowthStep.Settle.
func ParseSettle(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 || d > MaxSettle {
		return 0, fmt.Errorf("the time to settle is %.40q: want a duration above 0 and up to %s", text, MaxSettle)
	}
	return d, nil
}

// Multiplies reports whether a number of queues is a larger multiple of another.
func Multiplies(from, to int32) bool { return from > 0 && to > from && to%from == 0 }

// Last returns the latest growth, or the zero value if there is none.
func (g Growth) Last() GrowthStep {
	if len(g) == 0 {
		return GrowthStep{}
	}
	return g[len(g)-1]
}

// Unfinished reports whether the topic is growing now.
func (g Growth) Unfinished() bool { return len(g) > 0 && g.Last().Phase != GrowthDone }

// First returns the number of queues before the first growth, or 0 if there is none.
func (g Growth) First() int32 {
	if len(g) == 0 {
		return 0
	}
	return g[0].From
}

// Ancestors yields the parent of a queue, then the parent of that, and so on. The second value is the ancestor's end in
// GrowthStep.Ends, or -1 if that is not recorded yet.
func (g Growth) Ancestors(queue int32) iter.Seq2[int32, int64] {
	return func(yield func(int32, int64) bool) {
		id := queue
		for i := len(g) - 1; i >= 0; i-- {
			if id < g[i].From {
				continue
			}
			id %= g[i].From
			end := int64(-1)
			if g[i].Phase == GrowthDone {
				end = g[i].Ends[id]
			}
			if !yield(id, end) {
				return
			}
		}
	}
}

// These bits of QueueData.TopicSysFlag hold Growth.First. So the gRPC endpoint learns it together with the new queues.
const (
	routeFirstShift       = 18
	routeFirstMask  int32 = (MaxGrownQueues - 1) << routeFirstShift
)

// RouteFlags returns the flags that a broker registers for a topic with these growths and these other flags.
func (g Growth) RouteFlags(other int32) int32 {
	return other&^routeFirstMask | g.First()<<routeFirstShift
}

// FirstQueues returns the Growth.First of a topic that is on one broker group, and otherwise 0.
func (r *TopicRouteData) FirstQueues() int32 {
	if len(r.QueueDatas) != 1 {
		return 0
	}
	return r.QueueDatas[0].TopicSysFlag & routeFirstMask >> routeFirstShift
}

// OrderVerdict says what a ProposedChange does to the keys of ordered topics.
type OrderVerdict struct {
	// Grows has the topics whose order the brokers keep through the change.
	Grows []string `json:"grows,omitempty"`
	// Refusal says why the change needs ConsentDisorder, and what is safe instead. It is nil if the change is accepted.
	Refusal *Phrase `json:"refusal,omitempty"`
}

// ParentWait describes the new queues of a topic that an orderly group does not get yet. That is no fault.
type ParentWait struct {
	Group   string  `json:"group"`
	Topic   string  `json:"topic"`
	Queues  []int32 `json:"queues"`
	Waiting int64   `json:"waiting"` // messages in Queues
	// Parents has the queues that the group must finish first.
	Parents []int32 `json:"parents"`
}
