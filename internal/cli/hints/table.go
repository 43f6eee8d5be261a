// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hints

import (
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"
)

// These are the commands that users of other tools try first.
const (
	topicCommands = "produce, consume, topic create, topic describe, topic delete, topic update, topic expand"
	groupCommands = "group list, group describe, group delete, offset reset"
)

// Table returns all hints. It is a function, so that the table takes no memory in a server.
func Table() []Hint { return slices.Concat(foreignCommands(), foreignFlags(), ambiguousFlags()) }

// foreignCommands returns the hints for commands of other tools. The first one that matches is used.
func foreignCommands() []Hint {
	return []Hint{
		{Typed: "topic produce, pub, publish, kafka-console-producer", Advice: "use 'goddard produce TOPIC MESSAGE'"},
		{Typed: "topic consume, kafka-console-consumer, stream view", Advice: "use 'goddard consume TOPIC'"},
		{Typed: "sub, subscribe", Advice: "use 'goddard consume TOPIC --follow'"},
		{Typed: "consumer next, consumer sub", Advice: "use 'goddard consume TOPIC --group GROUP'"},
		{Typed: "stream get", Advice: "use 'goddard message browse TOPIC --queue NUMBER --from OFFSET --limit 1'"},
		{Typed: "topic add, kafka-topics --create, stream add, stream create", Advice: "use 'goddard topic create TOPIC'"},
		{Typed: "topic ls, kafka-topics --list, stream ls, stream list, stream report", Advice: "use 'goddard topic list'"},
		{
			Typed:  "topic info, kafka-topics --describe, kafka-get-offsets, stream info",
			Advice: "use 'goddard topic describe TOPIC'",
		},
		{Typed: "topic rm, kafka-topics --delete, stream rm", Advice: "use 'goddard topic delete TOPIC'"},
		{Typed: "topic add-partitions, kafka-topics --alter", Advice: "use 'goddard topic expand TOPIC --queues TOTAL'"},
		{Typed: "topic alter-config, stream edit", Advice: "use 'goddard topic update TOPIC'"},
		{Typed: "topic trim-prefix, kafka-delete-records, stream purge", Advice: "use 'goddard topic purge TOPIC'"},
		{Typed: "kafka-topics, stream, topics", Advice: "see 'goddard topic'"},
		{Typed: "consumer add, consumer create", Advice: "use 'goddard group create GROUP'"},
		{
			Typed:  "group ls, kafka-consumer-groups --list, consumer ls, consumer list, consumer report",
			Advice: "use 'goddard group list'",
		},
		{Typed: "group info, group lag, kafka-consumer-groups --describe, consumer info", Advice: "use 'goddard group describe GROUP'"},
		{Typed: "group rm, kafka-consumer-groups --delete, consumer rm", Advice: "use 'goddard group delete GROUP'"},
		{
			Typed:  "group seek, kafka-consumer-groups --reset-offsets",
			Advice: "use 'goddard offset reset GROUP TOPIC --to POSITION'",
		},
		{
			Typed:  "group offset-delete, kafka-consumer-groups --delete-offsets",
			Advice: "use 'goddard offset delete GROUP TOPIC'",
		},
		{Typed: "kafka-consumer-groups, consumer, groups", Advice: "see 'goddard group'"},
		{Typed: "cluster info, cluster metadata, cluster status, cluster health", Advice: "use 'goddard cluster describe'"},
		{Typed: "cluster config, kafka-configs", Advice: "see 'goddard config'"},
		{Typed: "security user", Advice: "see 'goddard user'"},
		{Typed: "security, kafka-acls", Advice: "see 'goddard acl'"},
		{Typed: "trace", Advice: "use 'goddard message trace --key KEY'"},
		{Typed: "profile", Advice: "see 'goddard context'"},
		{Typed: "context add, context save", Advice: "use 'goddard context set NAME --nameserver ADDRESSES'"},
		{Typed: "context select", Advice: "use 'goddard context use NAME'"},
		{Typed: "context ls", Advice: "use 'goddard context list'"},
		{Typed: "container, redpanda, kafka-server-start", Advice: "use 'goddard server --dev'"},
		{Typed: "kafka-producer-perf-test, kafka-consumer-perf-test", Advice: "see 'goddard bench'"},
	}
}

// foreignFlags returns the hints for flags of other tools.
func foreignFlags() []Hint {
	return []Hint{
		{
			At:     topicCommands + ", " + groupCommands + ", topic list, cluster describe",
			Typed:  "--bootstrap-server, --broker-list, --brokers, --server, -s, -X",
			Advice: "use --nameserver HOST:PORT, whose usual port is 9876",
		},
		{At: topicCommands, Typed: "--topic, -t", Advice: "give the topic as an argument, without a flag"},
		{
			At:     "group describe, group delete, offset reset",
			Typed:  "--group, --topic",
			Advice: "give the name as an argument, without a flag",
		},
		{
			At:     "topic create, topic update, topic expand",
			Typed:  "--partitions",
			Advice: "use --queues NUMBER, which counts for each broker group",
		},
		{
			At:     "topic create",
			Typed:  "--replication-factor, --replicas, -r",
			Advice: "use 'goddard server --replicas NUMBER' for a new cluster: all topics have the same number of copies",
		},
		{
			At:     "topic create, topic update",
			Typed:  "--config, --topic-config, --max-age",
			Advice: "use --retention DURATION or --attribute NAME=VALUE",
		},
		{At: "produce, consume", Typed: "--partition, --partitions, -p", Advice: "use --queue NUMBER"},
		{
			At:     "produce",
			Typed:  "--key",
			Advice: "use --keys KEY for searching, and --sharding-key KEY to keep the order of a key's messages",
		},
		{At: "produce", Typed: "--header, -H", Advice: "use --property NAME=VALUE"},
		{At: "consume", Typed: "--from-beginning, --all", Advice: "use --from beginning"},
		{
			At:     "consume",
			Typed:  "--offset, --since, --start-sequence",
			Advice: "use --from with an offset, a time, or a duration before now",
		},
		{At: "status", Typed: "--since", Advice: "use --from with a time, or a duration before now"},
		{At: "consume", Typed: "--max-messages, --num, --count", Advice: "use --max NUMBER"},
		{At: "consume", Typed: "--last", Advice: "use --tail 1"},
		{At: "consume", Typed: "--new", Advice: "use --follow"},
		{At: "consume", Typed: "--durable", Advice: "use --group GROUP"},
		{At: "consume", Typed: "--format, --formatter, --property, --raw", Advice: "use --output json or --output body"},
		{
			At:     "offset reset",
			Typed:  "--to-earliest, --to-latest, --to-offset, --to-datetime, --by-duration",
			Advice: "use --to with beginning, latest, an offset, a time, or a duration before now",
		},
		{
			At:     "offset reset",
			Typed:  "--execute",
			Advice: "give no flag: the command changes the offsets unless it has --dry-run",
		},
	}
}

// ambiguousFlags returns the hints for our short flags that mean something else in other commands or tools.
func ambiguousFlags() []Hint {
	return []Hint{
		{
			At:      "produce",
			Typed:   "-q",
			Advice:  "it takes no value. Use --queue NUMBER, or put -- before the messages",
			When:    isQueue,
			Refuses: true,
		},
		{
			At:     "topic create",
			Typed:  "-p",
			Advice: "for the number of partitions, use --queues NUMBER",
			When:   isQueueCount,
			Warns:  true,
		},
		{
			At:     "topic create",
			Typed:  "-c",
			Advice: "for the settings of a topic, use --retention DURATION or --attribute NAME=VALUE",
			When:   isSetting,
		},
		{At: "produce", Typed: "-p", Advice: "for a partition, use --queue NUMBER", When: isNumber},
		{At: "produce", Typed: "-t", Advice: "give the topic as an argument, without a flag", When: lacksArguments},
		{At: "consume", Typed: "-n", Advice: "to limit the number of messages, use --max NUMBER", When: isNumber},
		{At: "consume", Typed: "-o", Advice: "for an offset, use --from", When: isOffset},
		{
			At:     "consume",
			Typed:  "-f",
			Advice: "it takes no value. Use --output for a format, or 'goddard topic export TOPIC --file FILE'",
			When:   isExtraArgument,
		},
		{At: "server", Typed: "-p", Advice: "for a port, use --nameserver-listen :PORT", When: isNumber},
	}
}

func isNumber(_ *pflag.FlagSet, value string) bool {
	return value != "" && strings.Trim(value, "0123456789") == ""
}

// isQueue reports whether value looks like NUMBER or BROKER:NUMBER, and no other flag explains that.
func isQueue(flags *pflag.FlagSet, value string) bool {
	if flags.Changed("queue") || flags.Changed("key-separator") || flags.Changed("tombstone") {
		return false
	}
	broker, number, found := strings.Cut(value, ":")
	if !found {
		return isNumber(flags, value)
	}
	isName := strings.IndexFunc(broker, unicode.IsLetter) == 0 && !strings.ContainsFunc(broker, unicode.IsSpace)
	return isName && isNumber(flags, number)
}

// isQueueCount reports whether value is a number, and no other flag gives the number of queues.
func isQueueCount(flags *pflag.FlagSet, value string) bool {
	return isNumber(flags, value) && !slices.ContainsFunc([]string{"queues", "read-queues", "write-queues"}, flags.Changed)
}

func isOffset(flags *pflag.FlagSet, value string) bool {
	return value == "start" || value == "end" || value == "beginning" || isNumber(flags, strings.TrimLeft(value, "+-@:"))
}

func isSetting(_ *pflag.FlagSet, value string) bool { return strings.Contains(value, "=") }

func lacksArguments(flags *pflag.FlagSet, _ string) bool { return flags.NArg() == 0 }

// isExtraArgument reports whether value was taken as an argument of a command that has more than its one argument.
func isExtraArgument(flags *pflag.FlagSet, value string) bool {
	return flags.NArg() > 1 && slices.Contains(flags.Args(), value)
}
