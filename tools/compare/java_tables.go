// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"slices"
	"time"
)

const syncFlush, asyncFlush = "flushDiskType=SYNC_FLUSH", "flushDiskType=ASYNC_FLUSH"

// createTopics creates the topics Sent and Called with further flags, and the group of the gRPC loads.
func createTopics(flags string) string {
	return `"$G" topic create Sent ` + flags + `
		"$G" topic create Called --attribute message.type=NORMAL ` + flags + `
		"$G" group create BenchGroup
		"$G" offset reset BenchGroup Called --to beginning --yes
	`
}

var (
	sends = []workload{
		send("1 x 1", "Sent --connections 1 --depth 1"),
		send("20 x 1", "Sent --connections 20 --depth 1"),
		send("150 x 1", "Sent --connections 150 --depth 1"),
		send("64 x 8", "Sent --connections 64 --depth 8"),
		send("150 x 1, 16 KiB", "Sent --connections 150 --depth 1 --size 16384"),
	}
	replicatedSends = []workload{sends[1], sends[3]}
	calls           = []workload{{"gRPC send", grpcSend}, {"gRPC receive and ack", grpcReceive}}
)

// contests holds the tables. docs/reference/performance.md shows most of them. Bodies have 1 KiB, unless a load says otherwise.
var contests = []contest{
	{
		table: "client", warmUp: 90 * time.Second,
		sides: []side{
			{"Java", true, withJavaClient(startJavaGroup, "OneGroup")},
			{"Goddard", false, withJavaClient(startCluster(`
				"$G" topic create OneGroup --queues 4 --broker broker-a
				"$G" topic create Default`), "OneGroup", "Default")},
		},
		loads: []workload{threads("OneGroup", 1), threads("OneGroup", 64), threads("Default", 1), threads("Default", 64)},
	},
	{table: "sending", variant: "sync", sides: singles(syncFlush), prepare: createTopics("--queues 8"), warmUp: 20 * time.Second, loads: sends},
	{table: "sending", variant: "async", sides: singles(asyncFlush), prepare: createTopics("--queues 8"), warmUp: 20 * time.Second, loads: sends},
	{
		table: "grpc", prepare: createTopics("--queues 8"), warmUp: 2 * time.Minute, loads: calls,
		sides: []side{{"Java", true, inOrder(startJava(asyncFlush), startJavaProxy)}, {"Goddard", false, startSingle(asyncFlush)}},
	},
	{
		table: "production", warmUp: 90 * time.Second,
		sides: []side{
			{"Java", true, inOrder(startJava(syncFlush), script(createTopics("--queues 8")))},
			{"Goddard", false, inOrder(startSingle(syncFlush), script(createTopics("--queues 8")))},
			{"cluster, one broker group", false, startProduction("")},
			{"cluster, three broker groups", false, startProduction(`"$G" topic expand Sent; "$G" topic expand Called`)},
		},
		loads: slices.Concat([]workload{
			sendAndPull("21 x 1", "--connections 21 --depth 1"),
			sendAndPull("63 x 8", "--connections 63 --depth 8"),
		}, calls),
	},
	{table: "replication", variant: "sync", sides: pairs(syncFlush), warmUp: 20 * time.Second, loads: replicatedSends},
	{table: "replication", variant: "async", sides: pairs(asyncFlush), warmUp: 20 * time.Second, loads: replicatedSends},
	{
		table: "other", sides: singles(asyncFlush), warmUp: 50 * time.Second,
		prepare: `"$G" topic create Sent Transactions Timed --queues 8; "$G" topic create Wide --queues 1000`,
		loads: []workload{
			send("8 queues", "Sent --connections 8"),
			send("1,000 queues", "Wide --connections 8"),
			benchLoad("pulls", consumeCommand+"Sent --binary --until-end --duration $LENGTH"),
			send("transactions", "Transactions --connections 8 --transactions"),
			send("timed messages", "Timed --connections 8 --delay 1h --delay-spread 48h"),
		},
	},
}

// singles returns a Java broker and a Goddard server with a setting.
func singles(setting string) []side {
	return []side{{"Java", true, startJava(setting)}, {"Goddard", false, startSingle(setting)}}
}

// pairs returns a master with one slave of each kind.
func pairs(flush string) []side {
	master := []string{flush, "brokerRole=SYNC_MASTER", "inSyncReplicas=2"}
	slave := []string{flush, "brokerRole=SLAVE", "brokerId=1"}
	return []side{
		{"Java", true, inOrder(startJava(master...), addJavaBroker(slave...), awaitSlave)},
		{"Goddard", false, inOrder(startPair(master, slave), awaitSlave)},
	}
}
