// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// rule is a row of knownLimits that allows a loss, a repetition or a change of order. The model accepts none of these
// without a rule.
type rule struct {
	name  string
	quote string // the first cell of the row
}

// knownLimits is the page whose rows the rules quote.
const knownLimits = "docs/reference/known-limits.md"

var rules []*rule

func newRule(name, quote string) *rule {
	rules = append(rules, &rule{name, quote})
	return rules[len(rules)-1]
}

// Why a message may be missing.
var (
	ruleAge = newRule("age",
		"A message expires before it is consumed. With the safe defaults, that takes 14 days, "+
			"unless you have set a retention time or the disk fills up.")
	ruleFullDisk = newRule("forced cleaning",
		"A size limit that you have set removes unexpired messages. So does a full disk, if no group holds them.")
	ruleGivenUp = newRule("transaction given up",
		"A transaction stays undecided for `fileReservedTime`, or with RocketMQ's defaults for 15 checks.")
	ruleReplaced = newRule("compaction",
		"Compaction removes a message whose key has a newer one.")
	ruleRecalled = newRule("recall",
		"A timed message is recalled.")
	ruleDeleted = newRule("deletion",
		"Deleting a topic removes its messages.")
	ruleQueueRemoved = newRule("removed queue",
		"The consumed messages of a removed queue cannot be read again.")
	ruleBlocked = newRule("blocked queue",
		"An unacknowledged ordered message blocks the later ones of its queue or key.")
	ruleUnsynced = newRule("async flush",
		"With `ASYNC_FLUSH`, a power cut or a failed sync loses the messages since the last sync.")
	ruleBackup = newRule("newer than the backup",
		"A restored backup lacks the messages that are newer than it.")
	ruleMirror = newRule("newer than the mirror",
		"A mirror that is promoted by force lacks what it had not copied.")
	ruleRecovery = newRule("recovery on a stale server",
		"A cluster is recovered from a server that lacks messages.")
)

// Why a message may be stored or delivered again.
var (
	ruleRepeatedSend = newRule("repeated send",
		"A client repeats a send after an error, or after a lost or late response.")
	ruleForgotten = newRule("first message removed",
		"The deduplication window forgets a message that retention has removed.")
	ruleOnlyTiered = newRule("first message only tiered",
		"The deduplication window forgets a message that is only in the tiered store.")
	ruleResent = newRule("resent dead letter",
		"A resent message or dead letter is stored despite the deduplication window.")
	ruleNoAck = newRule("no ack in time",
		"A POP message is not acknowledged in time.")
	ruleNoCommit = newRule("offset not committed",
		"A member crashes before it commits its offset.")
	ruleQueueMoved = newRule("queue moved to another member",
		"A queue moves to another member, which starts at the committed offset.")
	ruleForcedSite = newRule("election after a forced promotion",
		"A forced promotion, or an election within 72 hours of it, takes groups back to their committed offsets.")
	ruleReset = newRule("reset",
		"An offset reset delivers acknowledged messages again.")
)

// Why a message of a deleted topic may be seen.
var (
	ruleNotApplied = newRule("deletion not applied yet",
		"A slave serves a deleted topic until its group has a master.")
	ruleLateDeletion = newRule("late deletion",
		"A master that learns of a deletion late keeps the messages since it was cut off.")
	ruleLateRest = newRule("rest of a late deletion",
		"Timed messages, open transactions and retries outlast a late deletion.")
	ruleGroupsCopy = newRule("copy of a consumer group",
		"Dead letters, retries of groups without POP, and messages that a client has fetched outlast their topic.")
)

// Why the messages of a key may be in several queues.
var (
	ruleOtherQueues = newRule("other number of queues",
		"Changing the number of queues moves keys.")
	ruleDrained = newRule("drain",
		"Draining or removing a broker group moves keys.")
)

func TestRulesAreInTheManual(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join("..", "..", "..", knownLimits))
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rules {
		if !strings.Contains(string(page), "\n| "+r.quote+" |") {
			t.Errorf("%s has no row %q: quote the new wording in the rule %q, "+
				"or remove the rule if the behavior is no longer allowed", knownLimits, r.quote, r.name)
		}
	}
}
