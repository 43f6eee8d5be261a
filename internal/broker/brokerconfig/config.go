// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/replica/upgrade"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/store"
)

// Config holds the settings of a broker. Keys and defaults are RocketMQ's (BrokerConfig, BrokerIdentity, MessageStoreConfig).
// Changes of settings marked restart take effect at the next start, others immediately.
type Config struct {
	Identity     IdentityConfig
	Replication  role.Config
	Names        registration.Config
	Topics       TopicConfig
	Groups       GroupConfig
	Send         SendConfig
	Transactions TransactionConfig
	Timer        TimerConfig
	Pull         PullConfig
	Pop          pop.Config
	Filter       FilterConfig
	Offsets      OffsetConfig
	Clients      ClientConfig
	Stop         StopConfig
	Pools        PoolConfig
	Metrics      MetricsConfig
	Store        store.Config
	Tier         tier.Config
	Compaction   compact.Config
	Backup       BackupConfig
	Upgrade      upgrade.Config
	Scrub        scrub.Config
	Loss         lossguard.Config

	// Defaults is always config.SafeDefaults, see config.DefaultsKey. Goddard's own key.
	Defaults string `rmq:"defaultSettings"`
}

// IdentityConfig holds the names, addresses and permissions of the broker.
type IdentityConfig struct {
	Cluster     string `rmq:"brokerClusterName,restart,fixed"`
	Name        string `rmq:"brokerName,restart,fixed"` // of the broker group; default: the host name
	ID          int64  `rmq:"brokerId,min=0,restart,fixed"`
	Role        Role   `rmq:"brokerRole,oneof=ASYNC_MASTER|SYNC_MASTER|SLAVE,restart"` // determines ID: 0 for a master, above 0 for a slave
	Bind        string `rmq:"bindAddress,restart,fixed"`                               // the main port listens on this address; also determines the default of IP
	Port        int32  `rmq:"listenPort,min=0,max=65535,restart,fixed"`                // main port; the fast port is Port-2
	IP          string `rmq:"brokerIP1,restart"`                                       // address or host name for clients; default: see advertise
	MappedHost  string `rmq:"mappedHost"`                                              // replaces IP for clients, but not for servers. Goddard's own key
	MappedPort  int32  `rmq:"mappedPort,min=0,max=65535"`                              // replaces Port likewise, unless it is 0. Goddard's own key
	HAIP        string `rmq:"brokerIP2,restart"`                                       // address for slaves; default: IP
	HABind      string `rmq:"haBindAddress,restart,fixed"`                             // the port for slaves listens on this address; default: Bind. Goddard's own key
	HAPort      int32  `rmq:"haListenPort,min=0,max=65535,restart,fixed"`              // port for slaves; 0: Port+1, or any free one
	Perm        int32  `rmq:"brokerPermission,min=0,max=7"`                            // 4 read, 2 write; limits the permission of all topics
	RegionID    string `rmq:"regionId"`                                                // MSG_REGION of messages and responses; at most 255 bytes
	TraceOn     bool   `rmq:"traceOn"`                                                 // TRACE_ON of messages and responses: allows clients to trace
	ChangesPath string `rmq:"brokerConfigPath,restart,fixed"`                          // file in which settings changed by requests are saved (config.SaveChanges); "": they are not saved
	Accept      int64  `rmq:"startAcceptSendRequestTimeStamp,min=0"`                   // ms since 1970; earlier sends are rejected
	// BlackList lists settings that requests cannot change.
	BlackList []string `rmq:"configBlackList,fixed"`
}

// TopicConfig holds the settings for creating and changing topics.
type TopicConfig struct {
	AutoCreate         bool   `rmq:"autoCreateTopicEnable"`                         // a send to an unknown topic creates it, with TBW102 as the template
	AutoCreateLimit    int    `rmq:"autoCreateTopicLimit,min=0"`                    // maximum number of topics for AutoCreate; administrators can create more. Goddard's own key
	DefaultQueues      int32  `rmq:"defaultTopicQueueNums,min=1,max=65536,restart"` // queues of TBW102 when it is created
	ClusterTopic       bool   `rmq:"clusterTopicEnable,restart"`
	BrokerTopic        bool   `rmq:"brokerTopicEnable,restart"`
	TraceTopic         bool   `rmq:"traceTopicEnable,restart"`
	TraceTopicName     string `rmq:"msgTraceTopicName,restart"`
	ReviveQueues       int32  `rmq:"reviveQueueNum,min=1,max=65536,restart"`
	ValidateSystem     bool   `rmq:"validateSystemTopicWhenUpdateTopic"` // reject changes of system topics by administrators
	ClearRetryOnDelete bool   `rmq:"clearRetryTopicWhenDeleteTopic"`
	MixedMessageType   bool   `rmq:"enableMixedMessageType"`
	Namespaces         bool   `rmq:"enableNamespaces"`    // see package namespace. Goddard's own key
	SplitMetadata      bool   `rmq:"enableSplitMetadata"` // return topic and group tables in pages
	SplitMetadataSize  int32  `rmq:"splitMetadataSize,min=1"`
}

// GroupConfig holds the settings of consumer groups.
type GroupConfig struct {
	AutoCreate      bool `rmq:"autoCreateSubscriptionGroup"`
	AutoCreateLimit int  `rmq:"autoCreateSubscriptionGroupLimit,min=0"` // maximum number of groups for AutoCreate; administrators can create more. Goddard's own key
	CreateSystem    bool `rmq:"enableCreateSysGroup"`                   // create CID_RMQ_SYS_ groups even without AutoCreate
	NotifyChange    bool `rmq:"notifyConsumerIdsChangedEnable"`
	RealTimeNotify  bool `rmq:"realTimeNotifyConsumerChange"`
	ServerSideReset bool `rmq:"useServerSideResetOffset"`
	RejectPull      bool `rmq:"rejectPullConsumerEnable"` // reject pulls of clients that are not members
	// LockLife is the time after which the queue lock of a client that crashed expires. At least 30 s, because clients rely on a
	// lock for that long. In RocketMQ this is a system property.
	LockLife time.Duration `rmq:"rocketmq.broker.rebalance.lockMaxLiveTime,ms,min=30000"`
	// MemberExpiry is the default of the group attribute member.expiry. Goddard's own key.
	MemberExpiry time.Duration `rmq:"memberExpirySeconds,s,min=1,max=604800"`
	Check        CheckConfig
}

// CheckConfig holds the settings of package groupcheck. The keys are Goddard's own.
type CheckConfig struct {
	Every      time.Duration `rmq:"consumerGroupCheckInterval,ms,min=0"` // between two checks of all groups; 0: never
	Unconsumed time.Duration `rmq:"unconsumedQueueTimeout,ms,min=1"`     // time without progress in a queue that no member pulls; below 60 s a queue that a crashed member has locked is reported, too
	Stuck      time.Duration `rmq:"stuckConsumerTimeout,ms,min=1"`       // time without progress in a queue that a member pulls; above the commit interval of clients (5 to 10 s). Longer message handlers are reported, too
	// Behind is the time for which the lag of a group must grow to be a fault. 0 turns that check off.
	Behind time.Duration `rmq:"fallingBehindTimeout,ms,min=0"`
}

// SendConfig holds the settings of sends.
type SendConfig struct {
	StoreReplies bool          `rmq:"storeReplyMessageEnable"`
	BusyAfter    time.Duration `rmq:"osPageCacheBusyTimeOutMills,ms,min=1"` // sends are rejected while an append takes longer
	DelayLevels  string        `rmq:"messageDelayLevel"`                    // separated by spaces, level 1 first; units s m h d
	DelayStats   bool          `rmq:"enableScheduleMessageStats"`           // count delayed messages when they are delivered
	DetailStats  bool          `rmq:"enableDetailStat,restart"`             // count pull latencies and delayed messages per queue
	DedupIDs     int           `rmq:"dedupMaxIds,min=1"`                    // in the deduplication windows of all topics together. Goddard's own key
	// AllowNoWait lets the property WAIT=false of RocketMQ's clients take effect.
	AllowNoWait bool `rmq:"allowSendWithoutWait"`
	// FailUnconfirmed answers with an error where RocketMQ answers with the statuses 10, 11 and 12. Goddard's own key.
	FailUnconfirmed bool `rmq:"failUnconfirmedSends"`
	// QuickRetries replaces the default delays of retries by protocol.QuickRetryDelay. Goddard's own key.
	QuickRetries bool `rmq:"quickRetries"`
}

// TransactionConfig holds the settings of transactions.
type TransactionConfig struct {
	Reject        bool          `rmq:"rejectTransactionMessage"`
	Timeout       time.Duration `rmq:"transactionTimeOut,ms,min=0"`         // age from which producers are asked for the outcome
	CheckInterval time.Duration `rmq:"transactionCheckInterval,ms,min=100"` // between two checks
	CheckMax      int32         `rmq:"transactionCheckMax,min=0"`           // number of checks after which the broker gives up; 0: no limit
	MaxOpen       int           `rmq:"maxOpenTransactions,min=1"`
}

// TimerConfig holds the settings of timed messages.
type TimerConfig struct {
	Enable        bool          `rmq:"timerWheelEnable,restart"`                // accept timed messages. Those that wait are always delivered
	MaxDelay      time.Duration `rmq:"timerMaxDelaySec,s,min=1,max=31622400"`   // at most a year
	Precision     int64         `rmq:"timerPrecisionMs,restart"`                // length of a slot of the timer wheel, ms. Messages are delivered to the millisecond with any
	FileBytes     int64         `rmq:"mappedFileSizeTimerLog,min=1000,restart"` // size of the files of the timer log
	RollWindow    int64         `rmq:"timerRollWindowSlot,min=2,max=604740"`    // slots after which a message that still waits is stored again
	FlushInterval time.Duration `rmq:"timerFlushIntervalMs,ms,min=100"`         // how long progress may not be on disk
	Recall        bool          `rmq:"recallMessageEnable"`                     // clients may cancel timed messages
	RecallAlways  bool          `rmq:"allowRecallWhenBrokerNotWriteable"`       // also while brokerPermission forbids sends
}

// PullConfig holds the settings of pulls and queries.
type PullConfig struct {
	LongPolling  bool          `rmq:"longPollingEnable"`
	ShortPolling time.Duration `rmq:"shortPollingTimeMills,ms,min=1"` // how long a pull is held without LongPolling
	LitePull     bool          `rmq:"litePullMessageEnable"`
	SlaveRead    bool          `rmq:"slaveReadEnable"`          // refer consumers that are far behind to a slave
	ByHeap       bool          `rmq:"transferMsgByHeap"`        // false: large messages go from their file to the socket, without a check of their bodies
	QueryMax     int32         `rmq:"defaultQueryMaxNum,min=1"` // maximum number of messages that a query by unique key returns
}

// FilterConfig holds the settings of SQL92 filters.
type FilterConfig struct {
	Properties  bool          `rmq:"enablePropertyFilter"`                           // consumers may filter by properties
	Retry       bool          `rmq:"filterSupportRetry"`                             // messages of retry topics are filtered by the subscription to their original topic
	Keep        time.Duration `rmq:"filterDataCleanTimeSpan,ms,min=0"`               // how long expressions are kept that no member subscribes with
	Bits        bool          `rmq:"enableCalcFilterBitMap"`                         // with enableConsumeQueueExt: store in the queues which filters match a message
	BloomErrors int32         `rmq:"maxErrorRateOfBloomFilter,min=1,max=99,restart"` // false positives, in percent
	BloomGroups int32         `rmq:"expectConsumerNumUseFilter,min=1,restart"`       // expected number of groups with a filter on the same topic
	// RolloutTimeout is how long the queues of a group wait for members with other filters. With 0 they never wait. See
	// package rollout. Goddard's own key.
	RolloutTimeout time.Duration `rmq:"filterRolloutTimeout,ms,min=0"`
}

// OffsetConfig holds the settings of consumer offsets.
type OffsetConfig struct {
	FlushInterval      time.Duration `rmq:"flushConsumerOffsetInterval,ms,min=100"`
	VersionStep        int64         `rmq:"consumerOffsetUpdateVersionStep,min=1"` // number of commits per data version
	DelayFlushInterval time.Duration `rmq:"flushDelayOffsetInterval,ms,min=100"`
	DelayVersionStep   int64         `rmq:"delayOffsetUpdateVersionStep,min=1"`
	Broadcast          bool          `rmq:"enableBroadcastOffsetStore"`          // track the offsets of clients in broadcasting mode
	BroadcastExpiry    time.Duration `rmq:"broadcastOffsetExpireSecond,s,min=1"` // of clients that are not connected, after their last pull
	BroadcastMaxExpiry time.Duration `rmq:"broadcastOffsetExpireMaxSecond,s,min=1"`
}

// ClientConfig holds the settings of client connections.
type ClientConfig struct {
	RegisterProducer bool          `rmq:"enableRegisterProducer"`
	ChannelExpiry    time.Duration `rmq:"channelExpiredTimeout,ms,min=1000"`
	ProxyProtocol    []string      `rmq:"proxyProtocolTrustedAddresses,restart,fixed"` // IPs and CIDR ranges of load balancers that may send PROXY headers; other connections with such a header are closed
}

// StopConfig holds the settings of a graceful shutdown.
type StopConfig struct {
	GoAway bool          `rmq:"enableShutdownGracefully"`                 // ask clients to switch to other brokers, see Broker.Leave
	Wait   time.Duration `rmq:"shutdownWaitTimeSeconds,s,min=0,max=3600"` // maximum time that Broker.Leave waits for clients that still send
}

// MetricsConfig holds the settings of metrics. They are always served for Prometheus, and can be sent to an OpenTelemetry collector, too.
type MetricsConfig struct {
	MaxSeries int           `rmq:"metricsOtelCardinalityLimit,min=1"`                            // topics, and pairs of topic and group, in a metric
	Exporter  string        `rmq:"metricsExporterType,oneof=DISABLE|PROM|OTLP_GRPC|LOG,restart"` // only OTLP_GRPC has an effect
	Target    string        `rmq:"metricsGrpcExporterTarget,restart"`                            // URL of the collector
	Headers   string        `rmq:"metricsGrpcExporterHeader,restart"`                            // of each request: key:value,key:value
	Labels    string        `rmq:"metricsLabel,restart"`                                         // of all series: name:value,name:value
	Interval  time.Duration `rmq:"metricGrpcExporterIntervalInMills,ms,min=1000,restart"`
	Timeout   time.Duration `rmq:"metricGrpcExporterTimeOutInMills,ms,min=1,restart"`
}

// PoolConfig holds, for each pool, the number of concurrent requests, the capacity of the queue, and the maximum time in the queue.
type PoolConfig struct {
	FastFailure         bool          `rmq:"brokerFastFailureEnable,restart"` // false: the time in the queue is not limited
	SendWorkers         int           `rmq:"sendMessageThreadPoolNums,min=1,restart"`
	SendCapacity        int           `rmq:"sendThreadPoolQueueCapacity,min=1"` // also the maximum number of sends that wait for the disk
	SendWait            time.Duration `rmq:"waitTimeMillsInSendQueue,ms,min=0,restart"`
	PullWorkers         int           `rmq:"pullMessageThreadPoolNums,min=1,restart"`
	PullCapacity        int           `rmq:"pullThreadPoolQueueCapacity,min=1,restart"` // also the maximum number of held pulls
	PullWait            time.Duration `rmq:"waitTimeMillsInPullQueue,ms,min=0,restart"`
	TransactionWorkers  int           `rmq:"endTransactionThreadPoolNums,min=1,restart"`
	TransactionCapacity int           `rmq:"endTransactionPoolQueueCapacity,min=1,restart"`
	TransactionWait     time.Duration `rmq:"waitTimeMillsInTransactionQueue,ms,min=0,restart"`
	ReplyWorkers        int           `rmq:"processReplyMessageThreadPoolNums,min=1,restart"`
	ReplyCapacity       int           `rmq:"replyThreadPoolQueueCapacity,min=1,restart"`
	QueryWorkers        int           `rmq:"queryMessageThreadPoolNums,min=1,restart"`
	QueryCapacity       int           `rmq:"queryThreadPoolQueueCapacity,min=1,restart"`
	AdminWorkers        int           `rmq:"adminBrokerThreadPoolNums,min=1,restart"`
	AdminCapacity       int           `rmq:"adminBrokerThreadPoolQueueCapacity,min=1,restart"`
	AdminWait           time.Duration `rmq:"waitTimeMillsInAdminBrokerQueue,ms,min=0,restart"`
	HeartbeatCapacity   int           `rmq:"heartbeatThreadPoolQueueCapacity,min=1,restart"` // used only for heartbeats that create a group
	HeartbeatWait       time.Duration `rmq:"waitTimeMillsInHeartbeatQueue,ms,min=0,restart"`
	OffsetWorkers       int           `rmq:"consumerManageThreadPoolNums,min=1,restart"`
	OffsetCapacity      int           `rmq:"consumerManagerThreadPoolQueueCapacity,min=1,restart"`
	BalanceWorkers      int           `rmq:"loadBalanceProcessorThreadPoolNums,min=1,restart"`
	BalanceCapacity     int           `rmq:"loadBalanceThreadPoolQueueCapacity,min=1,restart"`
}

// EnabledTraceTopic returns the name of the trace topic to create at the start, or "" if there is none to create.
func (c *TopicConfig) EnabledTraceTopic() string {
	if c.TraceTopic {
		return c.TraceTopicName
	}
	return ""
}
