// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"cmp"
	"fmt"
	"strings"
)

// rule is a finding with the ways to detect it. In its steps, BROKER stands for the address of the Java broker.
type rule struct {
	Finding
	running evidence // in the responses of a broker
	stored  trace    // in its directory; nil: the directory does not show it
}

var allWays = []Way{InPlace, Live, Mirror}

const useMirror = "move the cluster with a mirror: 'goddard migrate check' prints the commands"

// set returns the command that changes a setting of the Java broker.
func set(key, value string) string {
	return fmt.Sprintf("mqadmin updateBrokerConfig -b BROKER -k %s -v %s", key, value)
}

var rules = []rule{{
	Finding{"dledger", Impossible, []Way{InPlace, Live}, "the log has DLedger's format, which only a mirror can read", []string{useMirror}},
	enabled("enableDLegerCommitLog"), dledgerLog,
}, {
	Finding{"controller", Impossible, []Way{Live}, "Java controllers elect the master, so a Goddard slave cannot take over", []string{useMirror}},
	enabled("enableControllerMode"), nil,
}, {
	Finding{"rocksdb-tables", Impossible, []Way{InPlace}, "topics, groups, offsets or queues are in RocksDB, which Goddard cannot open",
		[]string{"move the running broker live or with a mirror: 'goddard migrate check' prints the commands"}},
	func(s *Source) string {
		return cmp.Or(otherThan("storeType", "default")(s), otherThan("configManagerVersion", "v1")(s))
	},
	filled("config/topics", "config/subscriptionGroups", "config/consumerOffsets", "config/metadata", "config/rdb"),
}, {
	Finding{"rocksdb-pop", Loss, allWays, "the state of POP consumers is in RocksDB, so their unacknowledged messages would be lost", []string{
		set("popConsumerKVServiceEnable", "false"),
		"mqadmin exportPopRecord -b BROKER",
		set("popConsumerKVServiceInit", "false"),
	}},
	enabled("popConsumerKVServiceEnable", "popConsumerKVServiceInit"), filled("kvStore"),
}, {
	Finding{"rocksdb-transactions", Loss, allWays, "transactions are in RocksDB, so the pending ones would be lost", []string{
		set("transWriteOriginTransHalfEnable", "true"),
		"wait until the producers have ended the transactions that began before that",
		set("transRocksDBEnable", "false"),
	}},
	transactionsInRocksDB, storedTransactions,
}, {
	Finding{"rocksdb-timers", Loss, allWays, "the progress of timed messages is in RocksDB, so delivered ones would be delivered again", []string{
		"mqadmin switchTimerEngine -b BROKER -e F",
		"wait until the timed messages that were sent before that are delivered",
		set("timerRocksDBEnable", "false"),
	}},
	enabled("timerRocksDBEnable"), storedTimers,
}, {
	Finding{"static-topics", Loss, allWays, "Goddard has no static topics, so their logical queues and offsets would be lost", []string{
		"move the producers to ordinary topics, and wait until the static topics are consumed",
		"delete the static topics with 'mqadmin deleteTopic'",
	}},
	func(s *Source) string { return list(s.StaticTopics) }, storedMappings,
}, {
	Finding{"store-plugin", Loss, allWays, "messages that only a plug-in such as RocketMQ's tiered store has would be lost", []string{
		"wait until those messages are consumed, or save them with 'goddard topic export'",
		"restart the Java broker without messageStorePlugIn",
	}},
	otherThan("messageStorePlugIn", ""), nil,
}, {
	Finding{"compacted-topics", Loss, []Way{Live, Mirror}, "compacted topics have no read permission, so keys whose last message has left the log cannot be copied",
		[]string{"allow reading with 'goddard topic update TOPIC --perm rw'"}},
	unreadableCompacted, nil,
}, {
	Finding{"small-disk", Loss, allWays, "RocketMQ removes unread messages from a full disk, but Goddard keeps them, so one " +
		"backlog can stop all sends until the move is finished", []string{
		"either add disk space, or lower fileReservedTime to what the disk holds",
		"or add holdUnreadMessages=false to the configuration file, and remove it after 'goddard cluster upgrade finish'",
		"or, if the new disk is larger or you accept refused sends, add --accept-loss small-disk",
	}},
	smallDisk, nil,
}, {
	Finding{"large-messages", Warning, allWays, "Goddard neither accepts nor delivers a message of more than 16 MiB",
		[]string{"if com.rocketmq.remoting.frameMaxLength was raised too, stop sending such messages, and wait until they are consumed"}},
	largeMessages, nil,
}, {
	Finding{"async-flush", Warning, []Way{InPlace},
		"if the configuration file sets this mode, Goddard also acknowledges messages before they are on disk, and a power cut can lose them",
		[]string{"remove flushDiskType from the file before Goddard starts with it"}},
	otherThan("flushDiskType", "SYNC_FLUSH"), nil,
}, {
	Finding{"users", Warning, allWays, "users and their rights are not copied",
		[]string{"turn on access control at the Goddard servers, and copy the users with 'goddard user import': see docs/operate/security.md"}},
	enabled("aclEnable", "authenticationEnabled", "authorizationEnabled"), nil,
}, {
	Finding{"acting-master", Warning, allWays, "no slave acts for a master that has failed", []string{"use a cluster that elects its masters: see docs/operate/replication.md"}},
	enabled("enableSlaveActingMaster"), nil,
}, {
	Finding{"java-slaves", Warning, []Way{InPlace, Live}, "a Goddard master refuses POP and gRPC consumers while it has Java slaves",
		[]string{"replace the slaves before the master"}},
	func(s *Source) string { return list(s.JavaSlaves) }, nil,
}}

// finding returns the finding of a rule for the broker at addr.
func (r *rule) finding(evidence, addr string) Finding {
	f := r.Finding
	f.Text, f.Steps = fmt.Sprintf("%s (%s)", f.Text, evidence), nil
	for _, step := range r.Steps {
		f.Steps = append(f.Steps, strings.ReplaceAll(step, "BROKER", quote(addr)))
	}
	return f
}

// Check returns what would not carry over from a source.
func Check(s *Source) (found Findings) {
	for _, r := range rules {
		if evidence := r.running(s); evidence != "" {
			found = append(found, r.finding(evidence, s.Addr))
		}
	}
	for _, text := range ineffectiveAttributes(s) {
		found = append(found, Finding{Rule: "attributes", Severity: Warning, Ways: allWays, Text: text})
	}
	return found
}

// Losses returns the names of the rules that an operator can accept.
func Losses() (names []string) {
	for _, r := range rules {
		if r.Severity == Loss {
			names = append(names, r.Rule)
		}
	}
	return names
}
