// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"errors"
	"math"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/goddard-mq/goddard/internal/broker/consume/pop"
	"github.com/goddard-mq/goddard/internal/broker/deferred/delay"
	"github.com/goddard-mq/goddard/internal/broker/deferred/timer"
	"github.com/goddard-mq/goddard/internal/broker/replica/registration"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/replica/upgrade"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/compact"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/tier"
	"github.com/goddard-mq/goddard/internal/broker/view/groupcheck"
	"github.com/goddard-mq/goddard/internal/compression"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/config/fault"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/text/redact"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// DefaultPort is the default main port.
const DefaultPort = 10911

// DefaultConfig returns the defaults. Most are RocketMQ's, but see config.RocketMQValues and store.DefaultConfig.
func DefaultConfig() Config {
	return Config{
		Defaults: config.SafeDefaults,
		Identity: IdentityConfig{
			Cluster: "DefaultCluster", Name: hostName(), Role: AsyncMaster, Bind: "0.0.0.0", Port: DefaultPort,
			Perm: protocol.PermReadWrite, RegionID: "DefaultRegion", TraceOn: true,
			BlackList: []string{"configBlackList", "brokerConfigPath"},
		},
		Replication: role.Config{
			Replicas: 2, Timeout: 3 * time.Second, MaxGap: 256 << 20, Heartbeat: 5 * time.Second, Idle: 20 * time.Second,
			AllAck: true, Priority: math.MaxInt32, MoveAfter: time.Minute, Compression: compression.Auto,
		},
		Names: registration.Config{
			Period: 30 * time.Second, Timeout: 24 * time.Second, ForceRegister: true, NotActive: 10 * time.Second, SplitSize: 800,
		},
		Topics: TopicConfig{
			AutoCreate: true, AutoCreateLimit: 200_000, DefaultQueues: 8, ClusterTopic: true, BrokerTopic: true, TraceTopicName: protocol.TopicTrace,
			ReviveQueues: 8, ValidateSystem: true, ClearRetryOnDelete: true,
			SplitMetadata: true, SplitMetadataSize: 2000,
		},
		Groups: GroupConfig{
			MemberExpiry: protocol.DefaultMemberExpiry,
			AutoCreate:   true, AutoCreateLimit: 100_000, CreateSystem: true, NotifyChange: true, RealTimeNotify: true, ServerSideReset: true,
			LockLife: group.LockLife,
			Check:    CheckConfig(groupcheck.DefaultLimits),
		},
		Send: SendConfig{
			StoreReplies: true, BusyAfter: time.Second, DelayLevels: delay.DefaultLevels, DelayStats: true, DetailStats: true,
			DedupIDs: 4_000_000, FailUnconfirmed: true,
		},
		Transactions: TransactionConfig{Timeout: 6 * time.Second, CheckInterval: 30 * time.Second, MaxOpen: 500_000},
		Timer: TimerConfig{
			Enable: true, MaxDelay: 3 * 24 * time.Hour, Precision: 1000, FileBytes: timer.DefaultFileBytes, RollWindow: 2 * 24 * 3600,
			FlushInterval: time.Second, Recall: true, RecallAlways: true,
		},
		Pop: pop.DefaultConfig(),
		Pull: PullConfig{
			LongPolling: true, ShortPolling: time.Second, LitePull: true, ByHeap: true, QueryMax: 32,
		},
		Filter: FilterConfig{Properties: true, Keep: 24 * time.Hour, BloomErrors: 20, BloomGroups: 32, RolloutTimeout: time.Hour},
		Offsets: OffsetConfig{
			FlushInterval: 5 * time.Second, VersionStep: 500, DelayFlushInterval: 10 * time.Second, DelayVersionStep: 200,
			Broadcast: true, BroadcastExpiry: 2 * time.Minute, BroadcastMaxExpiry: 5 * time.Minute,
		},
		Clients: ClientConfig{RegisterProducer: true, ChannelExpiry: 120 * time.Second},
		Stop:    StopConfig{Wait: 30 * time.Second},
		Upgrade: upgrade.DefaultConfig(),
		Pools:   defaultPools(runtime.GOMAXPROCS(0)),
		Metrics: MetricsConfig{MaxSeries: 10_000, Exporter: "DISABLE", Interval: time.Minute, Timeout: 3 * time.Second},
		Store:   holdingStore(),
		Tier:    tier.DefaultConfig(), Compaction: compact.DefaultConfig(),
		Scrub:  scrub.DefaultConfig(),
		Backup: BackupConfig{Interval: 24 * time.Hour},
		Loss:   lossguard.Config{Refuse: true},
	}
}

// holdingStore returns the defaults of a broker's store. A store by itself knows no consumer groups, and so holds nothing.
func holdingStore() store.Config {
	c := store.DefaultConfig()
	c.Retention.HoldUnread = true
	c.Retention.UnreadReserved = protocol.NoDeadline * time.Hour
	return c
}

func defaultPools(cpus int) PoolConfig {
	return PoolConfig{
		FastFailure: true,
		SendWorkers: min(cpus, 4), SendCapacity: 10_000, SendWait: 200 * time.Millisecond,
		PullWorkers: 16 + 2*cpus, PullCapacity: 100_000, PullWait: 5 * time.Second,
		TransactionWorkers: 8 + 2*cpus, TransactionCapacity: 100_000, TransactionWait: 3 * time.Second,
		ReplyWorkers: 16 + 2*cpus, ReplyCapacity: 10_000,
		QueryWorkers: 8 + cpus, QueryCapacity: 20_000,
		AdminWorkers: 16, AdminCapacity: 10_000, AdminWait: 5 * time.Second,
		HeartbeatCapacity: 50_000, HeartbeatWait: 31 * time.Second,
		OffsetWorkers: 32, OffsetCapacity: 1_000_000,
		BalanceWorkers: 32, BalanceCapacity: 100_000,
	}
}

// hostName returns the default of brokerName (RocketMQ: NetworkUtil.getLocalAddress or DEFAULT_BROKER).
func hostName() string {
	if name, err := os.Hostname(); err == nil && name != "" {
		return name
	}
	return "DEFAULT_BROKER"
}

// Validate returns an error that names all invalid settings.
func (c *Config) Validate() error {
	var errs []error
	invalid := func(keys fault.Keys, format string, a ...any) { errs = append(errs, keys.Errorf(format, a...)) }

	if c.Defaults != config.SafeDefaults {
		invalid(fault.Of(config.DefaultsKey), "%s=%.64s: %w", config.DefaultsKey, c.Defaults, config.ErrOneSetOfDefaults)
	}
	for key, name := range map[string]string{"brokerName": c.Identity.Name, "brokerClusterName": c.Identity.Cluster} {
		if name == "" || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r == 0x7F }) {
			invalid(fault.Of(key),
				"%s=%q: must not be empty or contain spaces", key, name) // clients split texts that contain the name at spaces
		} else if !nametable.ValidTopic(protocol.TopicSyncMembersPrefix+name) || !nametable.ValidTopic(name) {
			invalid(fault.Of(key),
				"%s=%.64q: must have at most 200 characters and no slash, because it is part of topic names and directory names", key, name)
		}
	}
	if c.Identity.Role == Slave && c.Identity.ID == protocol.MasterID && !c.Replication.Controller {
		invalid(fault.Of("brokerId", "brokerRole"),
			"brokerId=%d: must be above 0 with brokerRole=%s", c.Identity.ID, Slave)
	}
	for key, host := range map[string]string{"brokerIP1": c.Identity.IP, "brokerIP2": c.Identity.HAIP, "mappedHost": c.Identity.MappedHost} {
		if _, err := netip.ParseAddr(host); err != nil && host != "" && !isHostName(host) {
			invalid(fault.Of(key), "%s=%q: must be an IP address or a host name, without a port", key, host)
		}
	}
	if ip, _ := netip.ParseAddr(c.Identity.MappedHost); ip.Unmap().IsUnspecified() || ip.IsMulticast() {
		invalid(fault.Of("mappedHost"),
			"mappedHost=%q: must be an address that clients can connect to", c.Identity.MappedHost)
	}
	if region := c.Identity.RegionID; len(region) > maxRegionID || strings.ContainsFunc(region, unicode.IsControl) {
		invalid(fault.Of("regionId"),
			"regionId=%.64q: must have at most %d bytes and no control characters, because it is a property of every message", region, maxRegionID)
	}
	if !c.Replication.Controller && c.Replication.MinInSync > 1 {
		invalid(fault.Of("minInSyncReplicas", "enableControllerMode", "inSyncReplicas"),
			"minInSyncReplicas needs a controller (enableControllerMode=true); without one, inSyncReplicas is the number of copies that a SYNC_MASTER waits for")
	}
	for key, addrs := range map[string][]string{
		"namesrvAddr": c.Names.Addrs, "controllerAddr": c.Replication.Controllers, "haMasterAddress": {c.Replication.MasterAddr},
	} {
		for _, addr := range addrs {
			if addr != "" && !isHostPort(addr) {
				invalid(fault.Of(key), "%s=%q: must be host:port", key, addr)
			}
		}
	}
	if name := c.Topics.TraceTopicName; name != "" {
		if err := protocol.CheckTopic(name); err != nil {
			invalid(fault.Of("msgTraceTopicName"), "msgTraceTopicName=%.64q: %w", name, err)
		}
	}
	if c.Metrics.Exporter == "OTLP_GRPC" && c.Metrics.Target == "" {
		invalid(fault.Of("metricsGrpcExporterTarget", "metricsExporterType"),
			"metricsGrpcExporterTarget is empty: metricsExporterType=OTLP_GRPC needs the URL of a collector")
	} else if _, ok := redact.Endpoint(c.Metrics.Target); c.Metrics.Exporter == "OTLP_GRPC" && !ok {
		invalid(fault.Of("metricsGrpcExporterTarget", "metricsExporterType"), "metricsGrpcExporterTarget is no URL: want https://HOST:PORT")
	}
	if _, err := delay.ParseLevels(c.Send.DelayLevels); err != nil {
		invalid(fault.Of("messageDelayLevel"), "messageDelayLevel=%q: %w", c.Send.DelayLevels, err)
	}
	if p := c.Timer.Precision; !slices.Contains(timerPrecisions, p) {
		invalid(fault.Of("timerPrecisionMs"), "timerPrecisionMs=%d: must be one of %d", p, timerPrecisions)
	}
	if _, err := remoting.ParseAddresses(c.Clients.ProxyProtocol); err != nil {
		invalid(fault.Of(remoting.ProxyProtocolKey), "%s: %w", remoting.ProxyProtocolKey, err)
	}
	if err := errors.Join(c.Tier.Validate(), c.Backup.Validate()); err != nil {
		errs = append(errs, err)
	}
	if err := c.Store.Validate(); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

const maxRegionID = 255

var timerPrecisions = []int64{100, 200, 500, 1000} // like RocketMQ

// isHostName reports whether a text can be a host name. A text without letters is treated as an invalid IP address.
func isHostName(text string) bool {
	return len(text) <= 255 && strings.ContainsFunc(text, unicode.IsLetter) && !strings.ContainsFunc(text, func(r rune) bool {
		return r != '-' && r != '.' && r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
}

// isHostPort reports whether a text is the address of a server.
func isHostPort(text string) bool {
	host, port, err := net.SplitHostPort(text)
	if _, notIP := netip.ParseAddr(host); err != nil || notIP != nil && !isHostName(host) {
		return false
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n > 0
}
