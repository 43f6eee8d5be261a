// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// RocksDBHalfTopic has the half messages whose state a Java broker keeps in RocksDB.
const RocksDBHalfTopic = "RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC"

// Source has the facts about a Java broker. A fact that is not known has its zero value.
type Source struct {
	Addr          string
	Version       string // as the broker reports it: V5_5_0
	Settings      map[string]string
	Topics        map[string]*protocol.TopicConfig
	Groups        map[string]*protocol.SubscriptionGroupConfig
	StaticTopics  []string
	JavaSlaves    []string // addresses
	LogBegin      int64    // physical offset; above 0 if retention has removed messages
	RocksDBHalves int64    // the end of the queue of RocksDBHalfTopic
	Disk          Disk
}

// Elects reports whether a Java broker with these settings gets its role from an election.
func Elects(settings map[string]string) bool {
	return enabled("enableDLegerCommitLog", "enableControllerMode")(&Source{Settings: settings}) != ""
}

// evidence returns what shows that a rule applies to a source, or "".
type evidence func(*Source) string

// enabled finds the first of some settings that is true.
func enabled(keys ...string) evidence {
	return func(s *Source) string {
		for _, key := range keys {
			if s.Settings[key] == "true" {
				return key + "=true"
			}
		}
		return ""
	}
}

// otherThan finds a setting that does not have its usual value.
func otherThan(key, usual string) evidence {
	return func(s *Source) string {
		if value := s.Settings[key]; value != "" && !strings.EqualFold(value, usual) {
			return key + "=" + value
		}
		return ""
	}
}

func transactionsInRocksDB(s *Source) string {
	if s.Settings["transWriteOriginTransHalfEnable"] != "false" && s.RocksDBHalves <= 0 {
		return ""
	}
	return enabled("transRocksDBEnable")(s)
}

// largeMessages finds a limit for messages that exceeds a frame.
func largeMessages(s *Source) string {
	if n, _ := strconv.Atoi(s.Settings["maxMessageSize"]); n > 16<<20 {
		return fmt.Sprint("maxMessageSize=", n)
	}
	return ""
}

// unreadableCompacted finds compacted topics whose messages before the start of the log cannot be pulled.
func unreadableCompacted(s *Source) string {
	var names []string
	for name, c := range s.Topics {
		if s.LogBegin > 0 && c != nil && c.Attributes["cleanup.policy"] == "COMPACTION" && !protocol.CanRead(c.Perm) {
			names = append(names, name)
		}
	}
	return list(names)
}

// ineffectiveAttributes returns a sentence for each reason why attributes have no effect, with the topics and groups that it concerns.
func ineffectiveAttributes(s *Source) (texts []string) {
	owners := map[string][]string{}
	add := func(owner string, reasons []string) {
		for _, reason := range reasons {
			owners[reason] = append(owners[reason], owner)
		}
	}
	for name, c := range s.Topics {
		if c != nil && !strings.HasPrefix(name, "%RETRY%") { // Goddard records their owners in an attribute
			add("topic "+name, attr.Topic.Ineffective(c.Attributes))
			add("topic "+name, attr.CompactionConflicts(c.Attributes))
			if c.Attributes["cleanup.policy"] == "COMPACTION" && c.Attributes["message.type"] == "LITE" {
				add("topic "+name, []string{`attribute "cleanup.policy" has no effect on lite topics: their last values expire`})
			}
		}
	}
	for name, c := range s.Groups {
		if c != nil {
			add("group "+name, attr.Group.Ineffective(c.Attributes))
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(owners)) {
		texts = append(texts, fmt.Sprintf("%s (%s)", reason, list(owners[reason])))
	}
	return texts
}

// maxListed limits the names in a finding.
const maxListed = 20

func list(names []string) string {
	names = slices.Sorted(slices.Values(names))
	if len(names) > maxListed {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
	}
	return strings.Join(names, ", ")
}
