// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
)

// ownKeys are those that RocketMQ does not have. The list keeps a misspelt key of RocketMQ from passing for one.
var ownKeys = map[string]string{
	"upgradeFinishDelaySeconds": "an upgrade has a way back",
	"mappedHost":                "servers must not use a forwarded port",
	"mappedPort":                "a restart must not bind a forwarded port",

	"defaultSettings":      "a copy must tell chosen values from the defaults of a Java master",
	"failUnconfirmedSends": "Java producers get no exception for a message that is not safe",
	"holdUnreadMessages":   "a full disk must not remove unread messages",
	"unreadReservedTime":   "unread messages outlast the default retention",
	"memberExpirySeconds":  "how long a member of a broadcasting group keeps its place",

	"dedupMaxIds":                      "the memory of deduplication windows must have a limit",
	"allowSendWithoutWait":             "some clients send WAIT=false unasked",
	"maxOpenTransactions":              "one producer could begin transactions without end",
	"autoCreateTopicLimit":             "one client could create topics without end",
	"autoCreateSubscriptionGroupLimit": "one client could create groups without end",
	"slavePageCacheBytes":              "the log of a slave in the page cache",
	"maxTransferCountOnLargePull":      "pulls of the Go client grow with the backlog",
	"tailCacheBytes":                   "the log's end in memory",
	"pendingAppendBytes":               "bound of what waits for the disk",
	"backupURL":                        "scheduled backups",
	"backupInterval":                   "scheduled backups",
	"backupKeep":                       "scheduled backups",
	"backupKeyFile":                    "scheduled backups",
	"tieredStoreURL":                   "tiered storage, whose keys in RocketMQ belong to its plug-in",
	"tieredUploadDelay":                "tiered storage",
	"tieredObjectBytes":                "tiered storage",
	"tieredCacheBytes":                 "tiered storage",
	"preallocateBytes":                 "disk reserved ahead",
	"maxOpenFiles":                     "bound of open files",
	"checkpointBytes":                  "log between two checkpoints",
	"fileReservedBytes":                "bound of the store's size on disk",
	"refuseLossyChanges":               "a typing error must not remove unread messages",
	"moveReplicasWhenImpairedFor":      "moves away from slow servers",
	"enableNamespaces":                 "namespaces",
	"scrubInterval":                    "scrubbing",
	"scrubBytesPerSecond":              "scrubbing",
	"tagsIndexEnable":                  "queries by tag",

	"consumerGroupCheckInterval": "looks at consumer groups",
	"unconsumedQueueTimeout":     "when a queue that nobody pulls is a fault",
	"fallingBehindTimeout":       "when a growing lag is a fault",
	"filterRolloutTimeout":       "how long queues wait for members with other filters",
	"stuckConsumerTimeout":       "when a member that does not commit is one",

	"quickRetries":             "a test should not wait for retries",
	"popOrderLookAhead":        "order by key",
	"queueIndex":               "the packed queue index",
	"popInflightLimit":         "bound of the memory for leases",
	"popInflightLimitPerTopic": "one group could use all of that",

	"proxyProtocolTrustedAddresses": "whose PROXY headers are believed",

	"compressLogAfter":       "disks cost money",
	"replicationCompression": "traffic between zones costs money",

	"haBindAddress": "the replication port has no access control, so it may listen on another network",

	"rocketmq.broker.rebalance.lockMaxLiveTime": "a system property of the JVM there",
}

// otherDefaults are the keys whose default is not what RocketMQ 5.5.0 answered, with the reason.
var otherDefaults = map[string]string{
	"metricsOtelCardinalityLimit": "a scrape with 50,000 topics needs hundreds of megabytes",
	"flushDiskType":               "an acknowledged message is on disk unless asked otherwise",
	"allAckInSyncStateSet":        "an acknowledged message survives the failure of the master unless asked otherwise",
	"inSyncReplicas":              "a SYNC_MASTER waits for a slave unless asked otherwise",
	"brokerName":                  "the host's name; the capture set it",
	"brokerIP1":                   "found at start; the capture set it",
	"brokerIP2":                   "found at start; the capture set it",
	"bindAddress":                 "same",
	"listenPort":                  "the capture set it",
	"haListenPort":                "listenPort + 1; the capture set it",
	"namesrvAddr":                 "the capture set it",
	"mappedFileSizeCommitLog":     "the capture set it; 1 GiB by default",
	"storePathRootDir":            "below --data; the capture set it",
	"storePathCommitLog":          "below storePathRootDir; the capture set it",
	"kvConfigPath":                "below --data; the capture set it",
	"configStorePath":             "below --data; the capture set it",
	"brokerConfigPath":            "below --data; RocketMQ's is the file it was started with",
	"sendMessageThreadPoolNums":   "depends on the number of processors",
	"pullMessageThreadPoolNums":   "depends on the number of processors",
	"queryMessageThreadPoolNums":  "depends on the number of processors",

	"endTransactionThreadPoolNums":      "depends on the number of processors",
	"processReplyMessageThreadPoolNums": "depends on the number of processors",
}

// The files in testdata are the answers of mqadmin getBrokerConfig and getNamesrvConfig of a 5.5.0 server with its
// defaults. Who moves here keeps what he is used to.
func TestDefaultsAreRocketMQs(t *testing.T) {
	t.Parallel()
	cfg := Defaults(true, true)
	for file, target := range map[string]any{"broker-5.5.0.properties": cfg.Broker, "namesrv-5.5.0.properties": cfg.NameServer} {
		java, err := config.File(filepath.Join("testdata", file))
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]string{}
		for _, s := range java.Settings {
			want[s.Key] = s.Value
		}
		for _, kv := range config.List(target) {
			value, has := want[kv.Key]
			switch {
			case otherDefaults[kv.Key] != "":
			case slices.Contains(config.RocketMQValues, config.KV{Key: kv.Key, Value: value}):
			case has && value != kv.Value:
				t.Errorf("%s is %q by default, in RocketMQ %q", kv.Key, kv.Value, value)
			}
		}
	}
}

// Whoever starts Goddard with all of RocketMQ's defaults in a file is not refused.
func TestDefaultsAskForNothingThatIsMissing(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"broker-5.5.0.properties", "namesrv-5.5.0.properties"} {
		layer, err := config.File(filepath.Join("testdata", file))
		if err != nil {
			t.Fatal(err)
		}
		cfg := Defaults(true, true)
		loaded, err := config.Load(cfg.Targets(), layer)
		if err != nil {
			t.Fatal(err)
		}
		for _, sentence := range loaded.Unsupported() {
			t.Error(sentence)
		}
	}
}

// A key that nothing acts on must say so when it is set, and is not shown among the settings.
func TestKeysWithoutEffectWarn(t *testing.T) {
	t.Parallel()
	cfg := Defaults(true, true)
	file := config.Layer{Source: config.FromFile}
	keys := []string{
		"heartbeatThreadPoolNums", "clientManageThreadPoolNums", "clientManagerThreadPoolQueueCapacity", "subscriptionExpiredTimeout", "lockInStrictMode",
		"ackMessageThreadPoolNums", "waitTimeMillsInAckQueue",
	}
	for _, key := range keys {
		file.Add("broker.conf:1", key, "1")
	}
	loaded, err := config.Load(cfg.Targets(), file)
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range keys {
		if !slices.Contains(loaded.Warnings, "broker.conf:1: "+key+" has no effect: it controls a part of RocketMQ that Goddard does not have") {
			t.Errorf("%s: no warning among %q", key, loaded.Warnings)
		}
		if slices.ContainsFunc(config.List(cfg.Broker, cfg.NameServer), func(kv config.KV) bool { return kv.Key == key }) {
			t.Errorf("%s is shown among the settings", key)
		}
	}
}

func TestKeysAreRocketMQs(t *testing.T) {
	t.Parallel()
	cfg := Defaults(true, true)
	for _, target := range cfg.Targets() {
		for _, f := range config.Fields(target.Config) {
			if !config.Known(f.Key) && ownKeys[f.Key] == "" {
				t.Errorf("%s is no key of RocketMQ and not listed as Goddard's own", f.Key)
			}
		}
	}
	for key := range ownKeys {
		if config.Known(key) {
			t.Errorf("%s is listed as Goddard's own, but RocketMQ has it", key)
		}
	}
}
