// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupcause

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Fault is a fault of a consumer group at one broker.
type Fault struct {
	protocol.GroupFault
	Broker string
}

// FaultsIn returns the faults in the result of groupadmin.CheckGroups, sorted by broker.
func FaultsIn(checks map[string]*protocol.GroupCheck) (faults []Fault) {
	for _, broker := range admin.SortedKeys(checks) {
		for _, f := range checks[broker].Faults {
			faults = append(faults, Fault{f, broker})
		}
	}
	return faults
}

// stalls reports whether a single message can cause the fault.
func (f *Fault) stalls() bool {
	return f.Kind == protocol.FaultBlockingMessage || f.Kind == protocol.FaultStuckMember
}

// addsUp reports whether the faults of this kind at several brokers are parts of one lag.
func (f *Fault) addsUp() bool {
	unread := f.Kind == protocol.FaultUnconsumedQueue || f.Kind == protocol.FaultUnassignedQueue
	return f.stalls() || unread || f.Kind == protocol.FaultFallingBehind
}

// StuckMember returns the client id of the member if the fault is a protocol.FaultStuckMember, and otherwise "".
func (f *Fault) StuckMember() string {
	if f.Kind != protocol.FaultStuckMember || len(f.Clients) == 0 {
		return ""
	}
	return f.Clients[0]
}

// Cause is one or more faults with the same cause.
type Cause struct {
	Fault            // the first of them, with the earliest Since and the sum of Waiting
	Parts    []Fault // all of them
	Blockers []Blocker
	// Hangs is true if the stuck member waits for a handler whose message has already been skipped or reassigned.
	Hangs bool
	// Silent is the id of an involved member that does not respond, or "". Its messages are no blockers.
	Silent string
	// Unpolled is true if the stuck member is a pull consumer whose application does not poll a queue.
	Unpolled bool
}

// Brokers returns the sorted names of the brokers that have found the cause.
func (c *Cause) Brokers() []string {
	names := []string{c.Broker}
	for i := range c.Parts {
		names = append(names, c.Parts[i].Broker)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Blocker is a message that a group does not get past. Its Client is the member that has it, if that is known.
type Blocker struct {
	protocol.BlockingMessage
	Topic, Broker string
	Remedy        Remedy
	Identity      // empty if the message could not be read
}

// Identity is what only those may see of a message who may read its topic.
type Identity struct {
	ID       string
	Keys     []string
	OrderKey string // message group, sharding key or lite topic
	Stored   time.Time
}

// Place returns the position of the message in its topic.
func (b *Blocker) Place() topicadmin.Place {
	return topicadmin.Place{Broker: b.Broker, QueueID: b.QueueID, Offset: b.Offset}
}

// maxNameRunes limits a key or id in a sentence, because producers choose them.
const maxNameRunes = 100

// ShortKey returns the beginning of the message's keys or, if it has none, of its order key.
func (i *Identity) ShortKey() string {
	return fmt.Sprintf("%.*s", maxNameRunes, cmp.Or(strings.Join(i.Keys, " "), i.OrderKey))
}

// ShortID returns the beginning of the message's id, which is all of a usual one.
func (i *Identity) ShortID() string { return fmt.Sprintf("%.*s", maxNameRunes, i.ID) }

// Remedy is what a skip of a blocker achieves. The values appear in JSON.
type Remedy string

// The values of Remedy.
const (
	RemedySkip    Remedy = "skip"             // the group continues
	RemedyRepeats Remedy = "skip-repeats"     // the group continues, repeats later messages, and one handler stays busy
	RemedyRestart Remedy = "skip-and-restart" // the member continues only after a restart
	RemedyUnknown Remedy = "unknown"          // the member does not report what it does
	RemedyNoSkip  Remedy = "no-skip"          // brokers refuse a skip, because the group has deliver.to=all
)

// merge returns one cause for each stuck member, for each topic with faults that add up, and for each other fault.
func merge(faults []Fault) []Cause {
	type key struct{ kind, group, subject string }
	var causes []Cause
	indexOf := map[key]int{}
	for _, f := range faults {
		k := key{f.Kind, f.Group, cmp.Or(f.StuckMember(), f.Topic)}
		i, known := indexOf[k]
		if !known || !f.addsUp() {
			indexOf[k] = len(causes)
			causes = append(causes, Cause{Fault: f, Parts: []Fault{f}})
			continue
		}
		c := &causes[i]
		c.Parts = append(c.Parts, f)
		c.Since = min(c.Since, f.Since)
		c.Waiting += f.Waiting
		if c.Rates != nil && f.Rates != nil {
			c.Rates = &protocol.LagRates{In: c.Rates.In + f.Rates.In, Out: c.Rates.Out + f.Rates.Out, Hindered: c.Rates.Hindered || f.Rates.Hindered}
		}
	}
	return causes
}

// describeWhole gives the text the numbers of the whole cause, if its first fault has only a part.
func (c *Cause) describeWhole() {
	switch {
	case len(c.Parts) == 1 && c.Waiting == c.Parts[0].Waiting:
	case c.Rates == nil:
		c.Text += fmt.Sprintf("; in all topics and at all brokers, %d wait", c.Waiting)
	default:
		remedy := "more members or faster handlers help"
		if c.Rates.Hindered {
			remedy = "resolve the other faults of the group first, or raise its quota"
		}
		c.Text = fmt.Sprintf("the group falls behind in topic %s, where %d messages are unread; at %s, %.1f per second arrive, "+
			"and %.1f are consumed; %s", c.Topic, c.Waiting, strings.Join(c.Brokers(), ", "), c.Rates.In, c.Rates.Out, remedy)
	}
}

// withoutSymptoms removes the growing lags that a blocker or a stalled member explains, at whichever broker.
func withoutSymptoms(causes []Cause) []Cause {
	type consumption struct{ group, topic string }
	blocked := map[consumption]bool{}
	for i := range causes {
		if c := &causes[i]; c.Hangs || c.Silent != "" || c.Unpolled || len(c.Blockers) > 0 {
			for j := range c.Parts {
				blocked[consumption{c.Group, c.Parts[j].Topic}] = true
			}
		}
	}
	return slices.DeleteFunc(causes, func(c Cause) bool {
		return c.Kind == protocol.FaultFallingBehind && blocked[consumption{c.Group, c.Topic}]
	})
}
