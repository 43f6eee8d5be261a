// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// rule is a statement of the manual that allows a loss, a repetition or a change of order. The model accepts none of these without a rule.
type rule struct {
	name  string
	page  string // below docs
	quote string
}

var rules []*rule

func newRule(name, page, quote string) *rule {
	rules = append(rules, &rule{name, page, quote})
	return rules[len(rules)-1]
}

// Why a message may be missing.
var (
	ruleAge          = newRule("age", "operate/retention.md", "the newest message of the file is older than")
	ruleFullDisk     = newRule("forced cleaning", "operate/retention.md", "removing messages can bring it below")
	ruleGivenUp      = newRule("transaction given up", "operate/retention.md", "neither committed nor rolled back within `fileReservedTime`, the broker stops waiting")
	ruleReplaced     = newRule("compaction", "develop/compacted-topics.md", "compaction removes all earlier messages with the same key")
	ruleRecalled     = newRule("recall", "develop/timed-messages.md", "Clients may cancel messages")
	ruleDeleted      = newRule("deletion", "operate/metadata.md", "Deleting a topic removes its messages")
	ruleQueueRemoved = newRule("removed queue", "operate/cluster-changes.md", "The command waits until every consumer group has consumed the messages in these queues")
	ruleBlocked      = newRule("blocked queue", "develop/pop.md", "An ordered pop locks its queue until all its messages are acknowledged")
	ruleUnsynced     = newRule("async flush", "operate/durability.md", "messages since the last sync are lost")
	ruleBackup       = newRule("newer than the backup", "operate/backup.md", "Each broker group is copied as it was at one moment")
	ruleMirror       = newRule("newer than the mirror", "operate/disaster-drill.md", "those that were not copied yet are missing")
	ruleRecovery     = newRule("recovery on a stale server", "operate/recovery.md", "Messages that the recovered server does not have are")
)

// Why a message may be stored or delivered again.
var (
	ruleRepeatedSend = newRule("repeated send", "develop/duplicates.md", "the response is lost or late, and the client repeats the request")
	ruleForgotten    = newRule("first message removed", "develop/duplicates.md", "A message that retention has removed")
	ruleOnlyTiered   = newRule("first message only tiered", "develop/duplicates.md", "forgets the messages in that file, even if the tiered store still has them")
	ruleResent       = newRule("resent dead letter", "develop/duplicates.md", "are always stored")
	ruleNoAck        = newRule("no ack in time", "develop/duplicates.md", "a POP message is not acknowledged in time")
	ruleNoCommit     = newRule("offset not committed", "develop/consumer-groups.md", "the messages again that the crashed member finished after that commit")
	ruleQueueMoved   = newRule("queue moved to another member", "develop/duplicates.md", "a queue moves to another member, which starts at the committed offset")
	ruleForcedSite   = newRule("election after a forced promotion", "operate/disaster-drill.md", "If a new master is elected during the 72 hours, the group again goes back to its committed offsets")
	ruleReset        = newRule("reset", "develop/pop.md", "including those that the group has already acknowledged")
)

// Why a message of a deleted topic may be seen.
var (
	ruleNotApplied   = newRule("deletion not applied yet", "operate/metadata.md", "clients with an old route can read a deleted topic")
	ruleLateDeletion = newRule("late deletion", "operate/metadata.md", "removes only the messages that it stored before the last confirmation")
	ruleLateRest     = newRule("rest of a late deletion", "operate/metadata.md", "Timed messages, open transactions and retries of the old topic stay")
	ruleGroupsCopy   = newRule("copy of a consumer group", "operate/metadata.md", "The brokers keep its dead letters, and the retries of consumer groups that do not use POP. "+
		"A client may also still process messages that it fetched before the deletion")
)

// Why the messages of a key may be in several queues.
var (
	ruleOtherQueues = newRule("other number of queues", "operate/outages.md", "Changing the number of queues moves keys")
	ruleDrained     = newRule("drain", "operate/outages.md", "deliberately stops producers from sending to the queues")
)

func TestRulesAreInTheManual(t *testing.T) {
	t.Parallel()
	for _, r := range rules {
		page, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", r.page))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(strings.Join(strings.Fields(string(page)), " "), r.quote) {
			t.Errorf("docs/%s no longer says %q: quote the new wording in the rule %q, or remove the rule if the behavior is no longer allowed", r.page, r.quote, r.name)
		}
	}
}
