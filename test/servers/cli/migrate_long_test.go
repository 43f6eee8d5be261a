// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestMigrateCheckAndPromoteAgree(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, settings, topics string
		code                   int
		want                   string
		refused                bool
	}{
		{"plain", "", "", 0, "goddard broker promote a -c c -n ", false},
		{"a setting for a shell", "messageDelayLevel=1s'; id", "", 0, `'messageDelayLevel=1s'\''; id'`, false},
		{"queues in RocksDB", "storeType=defaultRocksDB", "", 0, "way: live (possible: live, mirror)", false},
		{"unused RocksDB for transactions", "transRocksDBEnable=true", "", 0, "everything carries over", false},
		{"unknown attribute", "", `"topicConfigTable":{"t":{"attributes":{"new":"1"}},"n":null}`, 0, `"new" has no effect: Goddard does not know it (topic t)`, false},
		{"DLedger", "enableDLegerCommitLog=true", "", 0, "only a mirror", true},
		{"controllers", "enableControllerMode=true", "", 0, "Java controllers elect", true},
		{"POP", "popConsumerKVServiceEnable=true", "", 1, "2. mqadmin exportPopRecord -b 127.0.0.1:", true},
		{"transactions", "transRocksDBEnable=true\ntransWriteOriginTransHalfEnable=false", "", 1, "rocksdb-transactions", true},
		{"timers", "timerRocksDBEnable=true", "", 1, "switchTimerEngine", true},
		{"tiered store", "messageStorePlugIn=Tiered", "", 1, "store-plugin", true},
		{"static topic", "", `"topicQueueMappingDetailMap":{"fixed":{}}`, 1, "would be lost (fixed)", true},
		{"compacted topic", "", `"topicConfigTable":{"t":{"perm":2,"attributes":{"cleanup.policy":"COMPACTION"}}}`, 1, "no read permission", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			master := startReadOnly(t, map[int32]string{
				protocol.GetBrokerConfig: "brokerRole=ASYNC_MASTER\n" + c.settings, protocol.GetAllTopicConfig: "{" + c.topics + "}",
				protocol.GetAllSubscriptionGroupConfig: "{}", protocol.GetBrokerRuntimeInfo: `{"table":{"commitLogMinOffset":"4096","brokerVersionDesc":"V5_5_0"}}`,
			})
			slave := startReadOnly(t, map[int32]string{protocol.GetBrokerConfig: "brokerRole=SLAVE\nhaBindAddress="})
			at := " --timeout 1m -n " + startReadOnly(t, map[int32]string{protocol.GetBrokerClusterInfo: fmt.Sprintf(
				`{"clusterAddrTable":{"c":["a"]},"brokerAddrTable":{"a":{"cluster":"c","brokerName":"a","brokerAddrs":{0:%q,1:%q}}}}`, master, slave)})
			expectOutput(t, "migrate check"+at, c.code, "RocketMQ 5.5.0", c.want)
			if c.refused {
				expectOutput(t, "broker promote a"+at, 1, c.want)
			}
		})
	}
}

func TestAttributesAreNamedInErrorsAndWarnings(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	for _, a := range []string{"trace=yes", "message.type=fifo", "reserve.time=-2", "cleanup.policy=compact", "dedup.by=tag"} {
		key, _, _ := strings.Cut(a, "=")
		g.expect(g.admin, "topic create t --attribute "+a, false, "attribute "+key+": ")
	}
	g.expect(g.admin, "group create released --attribute priority.factor=101", true, "no effect: value is not in range(0, 100)")
	g.expect(g.admin, "group create g --attribute order.by=tag", false, "want queue or key")
	g.expect(g.admin, "topic create t --attribute lite.topic.expiration=5", true, "no effect: it needs message.type=LITE")
	g.expect(g.admin, "group create g --attribute lite.sub.model=Exclusive", true, "no effect: it needs lite.bind.topic")
	g.expect(g.admin, "group create h --attribute lite.sub.client.max.event.cnt=50", true, "no effect")
}

func TestMigrateCheckNamesWhatGoddardsDefaultsChange(t *testing.T) {
	t.Parallel()
	progress := func(topic string, consumed int) string {
		return fmt.Sprintf(`[{"offsetTable":{{"brokerName":"a","queueId":0,"topic":%q}:{"brokerOffset":900,"consumerOffset":%d}}}]`, topic, consumed)
	}
	stats := fmt.Sprintf(`{"consumeStatsList":[{"forgotten":%s},{"dead":%s},{"done":%s}]}`,
		progress("orders", 600), progress("old", 3), progress("orders", 900))
	master := startReadOnly(t, map[int32]string{
		protocol.GetBrokerConfig:               "fileReservedTime=72",
		protocol.GetAllTopicConfig:             "{}",
		protocol.GetAllSubscriptionGroupConfig: "{}",
		protocol.GetConsumerConnectionList:     "{}",
		protocol.GetMinOffset:                  "",
		protocol.GetBrokerConsumeStats:         stats,
		protocol.GetBrokerRuntimeInfo: fmt.Sprintf(`{"table":{"commitLogMinOffset":"4096","commitLogMaxOffset":"8000000000",`+
			`"commitLogDiskRatio":"0.84","commitLogDirCapacity":"Total : 10.0 GiB, Free : 1.6 GiB.","earliestMessageTimeStamp":"%d"}}`,
			time.Now().Add(-5*time.Hour).UnixMilli()),
	})
	check := "migrate check --timeout 1m -n " + startReadOnly(t, map[int32]string{protocol.GetBrokerClusterInfo: fmt.Sprintf(
		`{"clusterAddrTable":{"c":["a"]},"brokerAddrTable":{"a":{"cluster":"c","brokerName":"a","brokerAddrs":{0:%q}}}}`, master)})
	code, out, errOut := runProgram(t, nil, strings.Fields(check)...)
	if code != 1 || !strings.Contains(out, "small-disk") || !strings.Contains(errOut, "group forgotten has 300 unread messages in topic orders") ||
		strings.Contains(errOut, "group dead") || strings.Contains(errOut, "group done") {
		t.Errorf("exit code %d:\n%s%s", code, out, errOut)
	}
	withFile := func(text string) string {
		return check + " --config " + writeFile(t, filepath.Join(t.TempDir(), "broker.conf"), text)
	}
	expectOutput(t, check+" --accept-loss small-disk", 0, "small-disk")
	expectOutput(t, withFile("holdUnreadMessages=false"), 0, "small-disk")
	expectOutput(t, withFile("holdUnreadMessages=false\nfileReservedTime=720 # 30 days"), 1, "broker.conf:2: fileReservedTime=720 # 30 days")
}
