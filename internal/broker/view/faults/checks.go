// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package faults

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/namespaceusage"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// checks has a row for each kind. The kinds appear in JSON and in a metric, and never change.
var checks = []check{
	{protocol.RefusedTopic, protocol.SeverityError, protocol.AboutTopic, refusedTopics},
	{"space_not_freed", protocol.SeverityError, protocol.AboutDisk, spaceNotFreed},
	{"few_inodes", protocol.SeverityWarning, protocol.AboutDisk, fewInodes},
	{"mixed_namespaces", protocol.SeverityWarning, protocol.AboutTopic, mixedNamespaces},
	{"namespace_full", protocol.SeverityWarning, protocol.AboutNamespace, fullNamespaces},
	{"unasked_transactions", protocol.SeverityWarning, protocol.AboutBrokerGroup, unaskedTransactions},
	{"undecided_transactions", protocol.SeverityWarning, protocol.AboutBrokerGroup, undecidedTransactions},
	{"incomplete_segments", protocol.SeverityWarning, protocol.AboutBroker, incompleteSegments},
	{"limit_not_applied", protocol.SeverityWarning, protocol.AboutBroker, keptLimits},
	{"lossy_failover", protocol.SeverityNotice, protocol.AboutBrokerGroup, lossyFailover},
}

// deploymentGrace is for how long a deployment of servers or clients can cause a fault.
const deploymentGrace = 5 * time.Minute

func refusedTopics(_ context.Context, b broker) (list []protocol.Fault) {
	for _, topic := range slices.Sorted(maps.Keys(b.Holds.Refused())) {
		cause := protocol.Say("%s refuses sends to topic %s, because unread messages fill the disk: %s",
			protocol.TheReporter, topic, protocol.HoldRemedy(topic))
		if b.Holds.IsEndless(topic) {
			cause = protocol.Say("%s refuses sends to topic %s, because the disk is full and its messages never expire: %s",
				protocol.TheReporter, topic, protocol.EndlessRemedy(topic))
		}
		list = append(list, ofTopic(topic, cause))
	}
	return list
}

func ofTopic(topic string, cause *protocol.Phrase) protocol.Fault {
	return protocol.Fault{Topic: topic, Cause: cause, Command: "topic describe " + protocol.TopicWord(topic)}
}

func spaceNotFreed(_ context.Context, b broker) []protocol.Fault {
	if !b.info.CannotFree {
		return nil
	}
	cause := protocol.Say(
		"Something keeps deleted files on the disk of %s, so old messages stay and the disk fills up. Delete the snapshots of the file system, or end the program that has the files open.",
		protocol.TheReporter)
	return []protocol.Fault{{Cause: cause, Command: "cluster describe"}}
}

func fewInodes(_ context.Context, b broker) []protocol.Fault {
	if b.info.FewInodes == nil {
		return nil
	}
	cause := protocol.Say(
		"The disk of %s has %d free inodes. Without one, sends fail with \"no space left on device\". Delete files of other programs.",
		protocol.TheReporter, b.info.FewInodes.FreeInodes)
	return []protocol.Fault{{Cause: cause, Command: "doctor"}}
}

// mixedNamespaces finds the topics that two namespaces use at a broker without enableNamespaces.
func mixedNamespaces(_ context.Context, b broker) (list []protocol.Fault) {
	if !b.Role.Leads() {
		return nil
	}
	for _, m := range b.Bindings.Mixed() {
		list = append(list, ofTopic(m.Topic, protocol.Say(
			"The namespaces %s and %s share the messages of topic %s, because %s ignores namespaces. Give each its own topic, or turn namespaces on.",
			m.Namespaces[0], m.Namespaces[1], m.Topic, protocol.TheReporter)))
	}
	return list
}

// fullNamespaces finds the namespaces at or near their limit of stored bytes. All masters use the same words, so that a
// namespace has one finding.
func fullNamespaces(_ context.Context, b broker) (list []protocol.Fault) {
	large := b.Budget.Large()
	for _, name := range slices.Sorted(maps.Keys(large)) {
		limit := textvalue.FormatBytes(large[name].Limit)
		fault := protocol.Fault{Namespace: name, Command: "namespace describe " + protocol.TopicWord(name)}
		fault.Cause = protocol.Say("Namespace %s stores more than %d %% of its limit of %s. At the limit, its sends are refused.",
			name, namespaceusage.WarningPercent, limit)
		if large[name].Full() {
			fault.Severity = protocol.SeverityError
			fault.Cause = protocol.Say("Sends to namespace %s are refused, because it has reached its limit of %s. Purge or delete a topic, or raise the limit.",
				name, limit)
		}
		list = append(list, fault)
	}
	return list
}

// unaskedTransactions finds the transactions whose check is overdue, because no producer can be asked.
func unaskedTransactions(_ context.Context, b broker) []protocol.Fault {
	if !b.Role.Leads() {
		return nil
	}
	count, group := b.Transactions.Unasked()
	if count == 0 {
		return nil
	}
	cause := protocol.Say(
		"Transactions that %s cannot ask any producer about: %d, most of them of producer group %s. Start a producer of that group. Some clients connect only with their first send.",
		protocol.TheReporter, count, group)
	return []protocol.Fault{{Cause: cause, Command: "transaction list", GraceMs: deploymentGrace.Milliseconds()}}
}

// undecidedTransactions finds the transactions that the master has recently given up.
func undecidedTransactions(ctx context.Context, b broker) []protocol.Fault {
	first, end := b.Store.QueueRange(protocol.TopicTransCheckMax, 0)
	if first == end || !b.Role.IsMaster() {
		return nil
	}
	since := b.Store.TimeOfDay().Add(-protocol.RecentMinutes * time.Minute)
	recent, err := b.Tier.OffsetByTime(ctx, protocol.TopicTransCheckMax, 0, since.UnixMilli(), false)
	if err != nil || recent >= end {
		return nil
	}
	cause := protocol.Say("Transactions that %s has given up in the last %d minutes, because no producer decided them: %d.",
		protocol.TheReporter, protocol.RecentMinutes, end-recent)
	return []protocol.Fault{{Cause: cause, Command: "transaction resume --help", Count: end - recent}}
}

func incompleteSegments(_ context.Context, b broker) []protocol.Fault {
	queues := b.Segments.Status().IncompleteQueues
	if queues == 0 {
		return nil
	}
	cause := protocol.Say("Queues of which broker %s lacks moved messages: %d.", protocol.TheReporter, queues)
	return []protocol.Fault{{Cause: cause, Command: "cluster events", GraceMs: deploymentGrace.Milliseconds()}}
}

// keptLimits finds a lower limit in the settings that the broker does not apply.
func keptLimits(_ context.Context, b broker) []protocol.Fault {
	kept := b.Limits.Kept()
	if kept == nil {
		return nil
	}
	cause := protocol.Say(
		"Broker %s does not apply %s, which would remove unread messages. To keep the old limit, remove or correct the setting in the flag or file. To accept the loss, force it.",
		protocol.TheReporter, kept.Settings)
	return []protocol.Fault{{Cause: cause, Command: kept.Command + " --broker " + protocol.TheReporter + " --force"}}
}

// lossyFailover finds a master that acknowledges messages before its successor is sure to have them. The operator may
// have chosen that for speed, so it is only a notice.
func lossyFailover(_ context.Context, b broker) []protocol.Fault {
	lossy := b.Role.LossyFailover()
	if lossy == nil {
		return nil
	}
	return []protocol.Fault{ofLossyFailover(*lossy)}
}

func ofLossyFailover(l role.LossyFailover) protocol.Fault {
	if l.Size == 0 {
		cause := protocol.Say(
			"A failover of %s can lose acknowledged messages. It has allAckInSyncStateSet=false, which is safe only when the upgrade is finished, and inSyncReplicas is a majority of its replicas.",
			protocol.TheReporter)
		return protocol.Fault{Cause: cause, Command: "cluster upgrade finish --help"}
	}
	majority := l.Size/2 + 1
	cause := protocol.Say(
		"A failover of %s can lose acknowledged messages. It has allAckInSyncStateSet=false, and inSyncReplicas=%d is no majority of its %d replicas. Unless you want that, set it to %d when so many are in sync.",
		protocol.TheReporter, l.Copies, l.Size, majority)
	return protocol.Fault{Cause: cause, Command: fmt.Sprintf("config set inSyncReplicas=%d", majority)}
}
