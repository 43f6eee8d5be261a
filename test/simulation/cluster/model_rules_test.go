// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// rule is a statement of the manual that allows a loss, a repetition or a change of order. The model accepts none of
// these without a rule.
type rule struct {
	name  string
	page  string // a path below docs
	quote string // text of the page, without line breaks and the markup of links
}

var rules []*rule

// newRule returns a rule that the page on guarantees and known limits states.
func newRule(name, quote string) *rule {
	return newFeatureRule(name, "reference/known-limits.md", quote)
}

// newFeatureRule returns a rule that the page of a feature states.
func newFeatureRule(name, page, quote string) *rule {
	rules = append(rules, &rule{name, page, quote})
	return rules[len(rules)-1]
}

// Why a message may be missing.
var (
	ruleAge = newRule("age",
		"A message expires before it is consumed. That takes a retention time that you have set, or 72 hours and a disk that is over 75 % full.")
	ruleFullDisk = newRule("forced cleaning",
		"A size limit that you have set removes unexpired messages. So does a full disk, if no group holds them firmly.")
	ruleGivenUp = newRule("transaction given up",
		"A transaction stays undecided for `fileReservedTime`.")
	ruleReplaced = newFeatureRule("compaction", "develop/compacted-topics.md",
		"An old value stays readable for the topic's retention time, counted from when it is replaced.")
	ruleRecalled = newFeatureRule("recall", "develop/timed-messages.md",
		"A cancelled message is never delivered.")
	ruleDeleted = newFeatureRule("deletion", "operate/metadata.md",
		"Deleting a topic removes its messages.")
	ruleQueueRemoved = newFeatureRule("removed queue", "operate/cluster-changes.md",
		"Consumed messages of a removed queue can no longer be read")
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
	ruleForgotten = newFeatureRule("first message removed", "develop/duplicates.md",
		"So it forgets a message that has expired")
	ruleOnlyTiered = newFeatureRule("first message only tiered", "develop/duplicates.md",
		"So it forgets a message that has expired, was lost, or is only in the tiered store.")
	ruleResent = newFeatureRule("resent dead letter", "develop/duplicates.md",
		"Resent messages are always stored too")
	ruleNoAck = newRule("no ack in time",
		"A POP message is not acknowledged in time.")
	ruleNoCommit = newRule("offset not committed",
		"A member crashes before it commits its offset.")
	ruleQueueMoved = newRule("queue moved to another member",
		"A queue moves to another member, which starts at the committed offset.")
	ruleForcedSite = newFeatureRule("election after a forced promotion", "internals/mirrors.md",
		"A master is elected within the 72 hours. | Groups go back to their committed offsets again.")
	ruleReset = newFeatureRule("reset", "develop/pop.md",
		"An offset reset delivers everything from the new offset on, even acknowledged messages")
)

// Why a message of a deleted topic may be seen.
var (
	ruleNotApplied = newFeatureRule("deletion not applied yet", "internals/metadata.md",
		"Clients with an old route can read a deleted topic at a slave.")
	ruleLateDeletion = newFeatureRule("late deletion", "internals/metadata.md",
		"It then keeps the messages since it was cut off")
	ruleLateRest = newFeatureRule("rest of a late deletion", "internals/failures.md",
		"Timed messages, open transactions and retries of the old topic stay, even if they are from before the deletion.")
	ruleGroupsCopy = newFeatureRule("copy of a consumer group", "operate/metadata.md",
		"The brokers keep its dead letters, and the retries of consumer groups that do not use POP. "+
			"A client may also still process messages that it fetched before the deletion.")
)

// Why the messages of a key may be in several queues.
var (
	ruleOtherQueues = newRule("other number of queues",
		"A change of the queues that is no growth moves keys.")
	ruleDrained = newRule("drain",
		"Draining or removing a broker group moves keys.")
	ruleUnordered = newRule("topic is not ordered",
		"Keys move while a broker group has no master.")
)

func TestRulesAreInTheManual(t *testing.T) {
	t.Parallel()
	link := regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)
	for _, r := range rules {
		page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", r.page))
		if err != nil {
			t.Fatal(err)
		}
		text := link.ReplaceAllString(string(page), "$1")
		text = strings.Join(strings.Fields(text), " ")
		if !strings.Contains(text, r.quote) {
			t.Errorf("docs/%s does not say %q: quote the new wording in the rule %q, "+
				"or remove the rule if the behavior is no longer allowed", r.page, r.quote, r.name)
		}
	}
}
