// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"cmp"
	"errors"
	"maps"
	"slices"
)

// PreviewChange asks a broker which of its unread messages a change would remove. It changes nothing. The body of the
// request is a ProposedChange, and that of the response is an Assessment. Only Goddard has this request.
const PreviewChange int32 = 902170

// ErrWouldLose is the cause for which a broker refuses a change that lacks the Consent to its loss.
const ErrWouldLose Cause = "the change could remove unread messages"

// NeedsForce reports whether a broker has refused a change that it would make with more Consent.
func NeedsForce(err error) bool {
	return errors.Is(err, ErrWouldLose) || errors.Is(err, ErrWouldReorder)
}

// ProposedChange is a change of broker settings, topics and consumer groups.
type ProposedChange struct {
	Settings map[string]string `json:"settings,omitempty"`
	// Unset has the settings that return to their values in the broker's own configuration.
	Unset  []string        `json:"unset,omitempty"`
	Topics []ProposedTopic `json:"topics,omitempty"`
	Groups []ProposedGroup `json:"groups,omitempty"`
	// Order asks for Assessment.Order, for which the broker may have to ask others.
	Order bool `json:"order,omitempty"`
	// UseOf names the topic for which Assessment.Use is wanted.
	UseOf string `json:"useOf,omitempty"`
	// Silent has broker groups that cannot be asked. Assessment.Needs then has ConsentUncounted if a limit gets lower there.
	Silent []string `json:"silent,omitempty"`
	// Identify has the objects for which Assessment.IDs is wanted.
	Identify []Object `json:"identify,omitempty"`
}

// Object names either a topic or a consumer group.
type Object struct {
	Topic string `json:"topic,omitempty"`
	Group string `json:"group,omitempty"`
}

// ProposedGroup is a change of one consumer group. Its fields are like those of ProposedTopic.
type ProposedGroup struct {
	Name       string            `json:"name"`
	Brokers    []string          `json:"brokers,omitempty"`
	Attributes map[string]string `json:"attributes,omitempty"`
	Complete   bool              `json:"complete,omitempty"`
}

// ProposeGroup returns the change that gives a group the settings c. complete is ProposedGroup.Complete.
func ProposeGroup(c *SubscriptionGroupConfig, complete bool, brokers ...string) ProposedGroup {
	return ProposedGroup{Name: c.GroupName, Brokers: brokers, Attributes: c.Attributes, Complete: complete}
}

// ProposedTopic is a change of one topic.
type ProposedTopic struct {
	Name string `json:"name"`
	// Brokers has the broker groups at which the topic changes. If it is empty, the topic changes at all.
	Brokers     []string `json:"brokers,omitempty"`
	ReadQueues  int32    `json:"readQueues"`
	WriteQueues int32    `json:"writeQueues"`
	Order       bool     `json:"order,omitempty"`
	// Attributes has changes in the form of AttributeChanges. With Complete, it has all attributes instead.
	Attributes map[string]string `json:"attributes,omitempty"`
	Complete   bool              `json:"complete,omitempty"`
	// Switched is true if producers gain or lose the topic at Brokers, and can use it elsewhere. A broker cannot tell
	// that from its own request, which is the same if the whole topic is closed or deleted.
	Switched bool `json:"switched,omitempty"`
}

// ProposeTopic returns the change that gives a topic the settings c. complete is ProposedTopic.Complete.
func ProposeTopic(c *TopicConfig, complete bool, brokers ...string) ProposedTopic {
	return ProposedTopic{
		Name:        c.TopicName,
		Brokers:     brokers,
		ReadQueues:  c.ReadQueueNums,
		WriteQueues: c.WriteQueueNums,
		Order:       c.Order,
		Attributes:  c.Attributes,
		Complete:    complete,
	}
}

// Limit is a kind of limit beyond which a broker removes messages.
type Limit string

// Values of Limit.
const (
	LimitTime         Limit = "time"         // the retention time of the broker or of a topic
	LimitSize         Limit = "size"         // fileReservedBytes
	LimitDisk         Limit = "disk"         // the disk usage above which unexpired messages are removed
	LimitTransactions Limit = "transactions" // the time that all checks of a transaction take
	LimitLite         Limit = "lite"         // the time after which an idle lite topic is deleted
	LimitQueues       Limit = "queues"       // the number of readable queues
	LimitMembers      Limit = "members"      // the time for which messages wait for a departed member of a group with deliver.to=all
	LimitBroadcast    Limit = "broadcast"    // the time for which the broker keeps the offsets of a client in broadcasting mode
)

// LoweredLimit is a limit that a change lowers.
type LoweredLimit struct {
	Limit Limit `json:"limit"`
	// Topic and Group are "" for a limit of the whole broker.
	Topic string `json:"topic,omitempty"`
	Group string `json:"group,omitempty"`
	// To is the new limit with its unit, such as "36h".
	To string `json:"to"`
	// Floor is set if the new limit is so low that it will remove messages that arrive later. It is the lowest limit
	// that needs no Consent.
	Floor string `json:"floor,omitempty"`
}

// Assessment describes what a ProposedChange would cost.
type Assessment struct {
	// Guarded is true if the broker refuses to lose messages, and keeps removed queues readable until they are consumed.
	Guarded bool `json:"guarded"`
	// Needs is the consent without which the broker refuses the change.
	Needs Consent `json:"needs,omitempty"`
	// Typed is true if the broker sets Needs, and reads ConsentField. Otherwise it knows only ForceField.
	Typed   bool           `json:"typed,omitempty"`
	Lowered []LoweredLimit `json:"lowered,omitempty"`
	// Unread has the number of unread messages that are beyond the new limits, by consumer group.
	Unread map[string]int64 `json:"unread,omitempty"`
	// Transactions is the number of undecided transactions that the broker would give up.
	Transactions int64 `json:"transactions,omitempty"`
	Stalls

	// Order and Use answer the fields of ProposedChange. Use says why the topic is not idle and consumed at this broker.
	Order *OrderVerdict `json:"order,omitempty"`
	Use   *Phrase       `json:"use,omitempty"`
	// IDs answers ProposedChange.Identify. An object that is created again gets another id. One that is missing has "".
	IDs []string `json:"ids,omitempty"`
}

// Loses reports whether the change would remove unread messages or give up transactions.
func (a *Assessment) Loses() bool { return len(a.Unread) > 0 || a.Transactions > 0 }

// TooLow returns the lowered limits that are below their floors.
func (a *Assessment) TooLow() []LoweredLimit {
	return slices.DeleteFunc(slices.Clone(a.Lowered), func(l LoweredLimit) bool { return l.Floor == "" })
}

// Harms returns the consent that a guarded broker needs for the change.
func (a *Assessment) Harms() (c Consent) {
	for _, l := range a.Lowered {
		switch {
		case l.Limit == LimitQueues && a.Loses():
			c |= ConsentHiddenQueues
		case l.Floor != "" || a.Loses():
			c |= ConsentLoss
		}
	}
	if c == 0 && a.Loses() {
		c = ConsentLoss
	}
	if a.Order != nil && a.Order.Refusal != nil {
		c |= ConsentDisorder
	}
	return c
}

// AddUnread counts messages that a group would lose.
func (a *Assessment) AddUnread(group string, messages int64) {
	if messages <= 0 {
		return
	}
	if a.Unread == nil {
		a.Unread = map[string]int64{}
	}
	a.Unread[group] += messages
}

// Add adds the costs at another broker group. It does not change Guarded and Typed.
func (a *Assessment) Add(other *Assessment) {
	known := make(map[LoweredLimit]bool, len(a.Lowered))
	for _, l := range a.Lowered {
		known[l] = true
	}
	for _, l := range other.Lowered {
		if !known[l] {
			a.Lowered = append(a.Lowered, l)
		}
	}
	for group, n := range other.Unread {
		a.AddUnread(group, n)
	}
	a.Transactions += other.Transactions
	a.Needs |= other.Needs
	a.Stalls.add(&other.Stalls)
}

// WorstGroups returns the few groups in Unread that lose the most, and the number of the others.
func (a *Assessment) WorstGroups() (groups []string, others int) {
	const most = 5
	groups = slices.SortedFunc(maps.Keys(a.Unread), func(x, y string) int {
		return cmp.Or(cmp.Compare(a.Unread[y], a.Unread[x]), cmp.Compare(x, y))
	})
	return groups[:min(len(groups), most)], max(len(groups)-most, 0)
}
