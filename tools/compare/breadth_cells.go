// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"fmt"
	"strings"
	"time"
)

const (
	lineCount   = 100_000 // in the file "lines", each of 190 bytes
	deadLetters = 10_000
	manyTopics  = 5000
	idleSeconds = 20 // covers two rounds of cleaning
)

const createGroup = `"$G" group create $NEW && "$G" offset reset $NEW plain --to beginning --yes`

var (
	// fillSmall gives the topic "small" 400,000 messages.
	fillSmall = shell(0, `"$G" topic create small --retention 30d && "$G" produce small -q --file lines --count 4`)
	newGroup  = shell(0, createGroup)
	pullSmall = shell(0, pullAll("small", 2))
	pullOne   = shell(0, consumeCommand+"small --max 1 --duration 1s")
)

// pullAll returns a script that reads a whole topic several times.
func pullAll(topic string, times int) string {
	return strings.Repeat(consumeCommand+topic+" --until-end\n", times)
}

// setups holds all cells. The unit of a cell is a message, unless a comment names another.
var setups = []setup{
	{
		prepare: []step{shell(0, `"$G" topic create out`)},
		cells: []cell{
			{name: "send", load: shell(0, produceCommand+"out --connections 16 --depth 1 --duration 1s")},
			{name: "batch", load: shell(0, produceCommand+"out --depth 1 --size 100 --batch 100 --duration 1s")},
			{name: "http-send", reference: "send", load: httpSend(1, 1024)},
			{name: "http-batch", reference: "batch", load: httpSend(100, 100)},
			{name: "grpc-send", reference: "send", load: shell(0, `grpcload send -addr $GRPC -topic out -depth 4 -secs 1`)},
			{name: "kafka-produce", reference: "batch", load: kafkaProduce("out", 300_000)},
		},
	},
	{
		prepare: []step{
			shell(0, `"$G" topic create out source && head -20000 lines >part && "$G" produce source -q --file part`),
			shell(0, `"$G" topic export source --file export.jsonl`),
			bury,
		},
		cells: []cell{
			{name: "produce-file", load: shell(lineCount, `"$G" produce out -q --file lines`)},
			{name: "produce-pipe", reference: "produce-file", load: shell(lineCount, `cat lines | "$G" produce out -q`)},
			{name: "import", reference: "produce-file", load: shell(20_000, `"$G" topic import out export.jsonl`)},
			{name: "resend", reference: "produce-file", load: shell(deadLetters, `"$G" dlq resend dead --all --again --to-group >resent`)},
		},
	},
	{
		prepare: []step{shell(0, `"$G" topic create plain && head -20000 lines | "$G" produce plain -q`)},
		cells: []cell{{
			name: "replay", reference: "produce-file",
			before: shell(0, createGroup+` && grpcload receive -addr $GRPC -topic plain -group $NEW -size 100 -n 20000`),
			load:   shell(20_000, `"$G" group replay $NEW --from 1h --yes >replayed`),
		}},
	},
	{
		prepare: []step{fillSmall},
		cells: []cell{
			{name: "pull", load: pullSmall},
			{name: "pull-one", load: pullOne},
			{name: "push", reference: "pull", load: consume(4*lineCount, false)},
			{name: "broadcast", reference: "push", load: consume(4*lineCount, true)},
			{name: "kafka-fetch", reference: "pull", load: kafkaFetch(4 * lineCount)},
			{name: "export", reference: "pull", load: shell(4*lineCount, `"$G" topic export small >/dev/null`)},
		},
	},
	{
		flags:   []string{"--set", "enableLmq=true", "--set", "enableMultiDispatch=true"},
		prepare: []step{shell(0, `"$G" topic create plain && grpcload send -addr $GRPC -topic plain -depth 16 -n 40000 -secs 60`)},
		cells: []cell{
			{name: "grpc-receive", before: newGroup, load: shell(0, `grpcload receive -addr $GRPC -topic plain -group $NEW -n 20000`)},
			{name: "grpc-push", reference: "grpc-receive", before: newGroup,
				load: shell(0, `grpcload receive -addr $GRPC -topic plain -group $NEW -n 20000 -push`)},
			{name: "http-receive", reference: "grpc-receive", load: httpReceive},
			{name: "lite", reference: "grpc-receive", before: raw(fillLite), load: raw(drainLite)},
		},
	},
	{
		prepare: []step{
			shell(0, `"$G" topic create plain && grpcload send -addr $GRPC -topic plain -size 131072 -n 2500 -secs 60`),
			shell(0, `"$G" topic create huge && grpcload send -addr $GRPC -topic huge -size 3145728 -n 100 -secs 60`),
		},
		cells: []cell{
			{name: "pull-128k", load: shell(0, pullAll("plain", 3))},
			{name: "pull-3m", load: shell(0, pullAll("huge", 3))},
			{name: "grpc-128k", reference: "pull-128k", before: newGroup,
				load: shell(0, `grpcload receive -addr $GRPC -topic plain -group $NEW -size 131072 -n 2000 -language JAVA`)},
		},
	},
	{
		flags:   []string{"--set", "accessMessageInMemoryMaxRatio=0"},
		prepare: []step{fillSmall},
		cells:   []cell{{name: "pull-old", reference: "pull", load: pullSmall}},
	},
	{
		flags:   []string{"--set", "mappedFileSizeCommitLog=33554432", "--set", "cleanResourceInterval=1000"},
		prepare: []step{fillSmall, moveToSegments},
		cells: []cell{
			{name: "segments", reference: "pull", load: pullSmall},
			{name: "segments-one", reference: "pull-one", load: pullOne},
		},
	},
	{
		prepare: []step{raw(leaveUnread)},
		cells: []cell{
			// The unit is a second. A master looks for backlogs without consumers only after its first minute.
			{name: "idle", before: awaitAge(70 * time.Second), load: shell(idleSeconds, fmt.Sprint("sleep ", idleSeconds))},
			{name: "scrape", load: scrape}, // The unit is a scrape.
		},
	},
	clusterSetup("@3", 0),
	clusterSetup("@far", 5*time.Millisecond),
}

// clusterSetup returns the cells for three servers, whose names end in a suffix. With a delay, their rates show which
// features wait for more round trips than their references.
func clusterSetup(suffix string, delay time.Duration) setup {
	const part = 20_000 // is the number of lines in the files "part" and "keyed"
	const receive = `grpcload receive -addr $GRPC -topic plain -group $NEW -size 100 -n 20000`
	cells := []cell{
		{name: "send", load: shell(0, produceCommand+"out --connections 16 --depth 1 --duration 1s")},
		{name: "batch", load: shell(0, produceCommand+"out --depth 4 --size 100 --batch 100 --duration 1s")},
		{name: "http-send", reference: "send", load: httpSend(1, 1024)},
		{name: "http-batch", reference: "batch", load: httpSend(100, 100)},
		{name: "grpc-send", reference: "send", load: shell(0, `grpcload send -addr $GRPC -topic out -depth 4 -secs 1`)},
		{name: "kafka-produce", reference: "batch", load: kafkaProduce("out", lineCount)},
		{name: "produce-file", reference: "batch", load: shell(part, `"$G" produce out -q --file part`)},
		{name: "produce-keys", reference: "batch", load: shell(part, `"$G" produce out -q --file keyed --key-separator : --shard-by-key`)},
		{name: "import", reference: "batch", load: shell(part, `"$G" topic import out export.jsonl`)},
		{name: "resend", reference: "batch", load: shell(deadLetters, `"$G" dlq resend dead --all --again --to-group >resent`)},
		{name: "pull", load: shell(0, pullAll("small", 1))},
		{name: "push", reference: "pull", load: consume(lineCount, false)},
		{name: "kafka-fetch", reference: "pull", load: kafkaFetch(lineCount)},
		{name: "export", reference: "pull", load: shell(lineCount, `"$G" topic export small >/dev/null`)},
		{name: "grpc-receive", before: newGroup, load: shell(0, receive)},
		{name: "http-receive", reference: "grpc-receive", load: httpReceive},
		{
			name: "replay", reference: "batch",
			before: shell(0, createGroup+" && "+receive),
			load:   shell(part, `"$G" group replay $NEW --from 1h --yes >replayed`),
		},
	}
	for i := range cells {
		cells[i].name += suffix
		if cells[i].reference != "" {
			cells[i].reference += suffix
		}
	}
	prepare := []step{
		shell(0, `head -20000 lines >part && sed 's/./&:/4' part >keyed && "$G" topic create out plain small`),
		shell(0, `"$G" produce plain -q --file part && "$G" topic export plain --file export.jsonl`),
		kafkaProduce("small", lineCount),
		bury,
	}
	return setup{cluster: true, delay: delay, prepare: prepare, cells: cells}
}
