// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Erasure is the kind of the warnings that say how long deleted bytes stay.
const Erasure safety.Kind = "erasure"

// DeleteNamespace deletes a namespace with its topics, groups, limits, quotas, findings and confined users.
type DeleteNamespace struct {
	Namespace string

	holdings *accessadmin.Holdings
}

// Subject implements Change.
func (c *DeleteNamespace) Subject() string { return "delete namespace " + c.Namespace }

// Execute implements Change.
func (c *DeleteNamespace) Execute(ctx context.Context, p *Plan) ([]admin.Broker, error) {
	if err := accessadmin.DeleteNamespace(ctx, p.Admin, p.Target, *c.holdings); err != nil {
		return nil, err
	}
	return c.holdings.Masters, nil
}

// Describe implements Change.
func (c *DeleteNamespace) Describe(ctx context.Context, p *Plan) error {
	h, err := accessadmin.ReadHoldings(ctx, p.Admin, p.Target, c.Namespace)
	if err != nil {
		return err
	}
	c.holdings = h
	p.Asks = AskAlways
	var quotas []string
	for _, subject := range h.Quotas {
		quotas = append(quotas, subject.String())
	}
	ofGroup := func(topic string) bool { return protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) }
	topics := slices.Concat(slices.DeleteFunc(h.Topics(), ofGroup), h.LightQueues())
	known := slices.ContainsFunc(h.Contents, func(at protocol.NamespaceContents) bool { return at.Known })
	if !known && h.Empty() {
		return safety.Refusal{Phrase: protocol.Say("namespace %s does not exist: see 'goddard namespace list'", c.Namespace)}
	}
	p.Lose(named(Topics, topics, protocol.Say("topics that are deleted")))
	p.Lose(named(Groups, h.Groups(), protocol.Say("groups that are deleted, with their offsets and retries")))
	p.Lose(named(Users, h.Users, protocol.Say("confined users that are deleted")))
	p.Lose(named(Quotas, quotas, protocol.Say("quotas that are deleted")))
	p.Keep(named(Users, h.Remaining, protocol.Say("users that stay, and keep their rights in the namespace")))
	others := h.Union(func(at *protocol.NamespaceContents) []string { return at.OtherReaders })
	p.Lose(named(Readers, others, protocol.Say("groups outside of the namespace that lose topics which they read")))

	p.Bind(h.Groups(), h.Users)
	for i, at := range h.Contents { // The topics of groups come and go with their traffic.
		created := maps.Clone(at.Topics)
		maps.DeleteFunc(created, func(topic string, _ int64) bool { return ofGroup(topic) })
		p.Bind(h.Masters[i].Name, created)
	}
	describeMessages(p, h.Contents)
	describeErasure(ctx, p)
	return nil
}

// named returns the item for some objects, with their first names.
func named(kind Kind, names []string, what *protocol.Phrase) Item {
	return Item{Kind: kind, Count: int64(len(names)), Text: protocol.Say("%s: %d (%s)", what, len(names), admin.FirstOf(names))}
}

// describeMessages adds the messages and the members at all masters.
func describeMessages(p *Plan, contents []protocol.NamespaceContents) {
	var sum protocol.NamespaceMessages
	var members int64
	for _, at := range contents {
		members = max(members, at.Members)
		sum.Stored += at.Messages.Stored
		sum.Unread += at.Messages.Unread
		sum.DeadLetters += at.Messages.DeadLetters
		sum.Timed += at.Messages.Timed
		sum.Transactions += at.Messages.Transactions
		sum.Arrived += at.Messages.Arrived
		sum.Uncounted += at.Messages.Uncounted
	}
	p.Lose(Item{Kind: Unread, Count: sum.Unread, Text: protocol.Say("the groups lose %s", safety.UnreadMessages(sum.Unread))})
	p.Lose(Item{Kind: DeadLetters, Count: sum.DeadLetters, Text: protocol.Say("dead letters that are deleted: %d", sum.DeadLetters)})
	p.Lose(LostTimed(sum.Timed))
	p.Lose(LostTransactions(sum.Transactions))
	p.Cause(Item{Kind: Stored, Count: sum.Stored, Text: protocol.Say("stored messages that are deleted: %d", sum.Stored)})
	p.source("queues", sum.Arrived)
	p.source("unread", sum.Unread) // A new message is unread for several groups.
	p.source("timed", sum.Timed)
	p.source("transactions", sum.Transactions)
	if sum.Uncounted > 0 {
		p.Warn(safety.Unchecked, protocol.Say("the brokers cannot tell how many of their %d delayed messages are in the namespace", sum.Uncounted))
	}
	if members > 0 {
		p.Warn(safety.InUse, protocol.Say("members of its groups that are still connected: %d", members))
	}
}

// describeErasure adds to the plan when the deleted bytes will be gone. All topics share the log files, and backups copy these whole.
func describeErasure(ctx context.Context, p *Plan) {
	settings, err := p.Admin.BrokerSettings(ctx, p.Target)
	p.doubt(err)
	var hours int64
	tiered := false
	for _, s := range settings {
		own, _ := strconv.ParseInt(s.Values["fileReservedTime"], 10, 64) // Brokers accept only numbers.
		hours = max(hours, own)
		tiered = tiered || s.Values["tieredStoreURL"] != ""
	}
	if len(settings) > 0 {
		p.Warn(Erasure, protocol.Say(
			"the last bytes leave the log %s after its present file is full (fileReservedTime), at the next cleaning (deleteWhen)",
			textvalue.FormatHours(hours)))
	}
	if tiered {
		p.Warn(Erasure, protocol.Say("they leave the tiered store within about ten minutes"))
	}
	schedules, err := clusteradmin.BackupSchedules(ctx, p.Admin, p.Target)
	p.doubt(err)
	var kept time.Duration
	for _, s := range schedules {
		kept = max(kept, time.Duration(s.Keep)*time.Duration(s.IntervalMs)*time.Millisecond)
	}
	if kept == 0 || slices.ContainsFunc(schedules, func(s clusteradmin.ServerSchedule) bool { return s.Keep == 0 }) {
		p.Warn(Erasure, protocol.Say("each backup that is made before they leave the log keeps them until you remove it with 'goddard backup prune'"))
		return
	}
	hours = int64((kept + time.Hour - 1) / time.Hour)
	p.Warn(Erasure, protocol.Say(
		"they leave the scheduled backups %s after the log (backupKeep times backupInterval), and other backups when you remove these",
		textvalue.FormatHours(hours)))
}
