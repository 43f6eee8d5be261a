// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/config/fault"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Config contains the settings of a name server. Keys and defaults are those of RocketMQ (NamesrvConfig, NettyServerConfig).
// Changes of settings marked "restart" take effect at the next start, others at once.
type Config struct {
	Listen  ListenConfig
	Files   FileConfig
	Routes  RouteConfig
	Brokers BrokerConfig
	Pool    PoolConfig
}

// ListenConfig contains the settings of the listener and of its connections.
type ListenConfig struct {
	Bind string        `rmq:"bindAddress,restart,fixed"`
	Port int32         `rmq:"listenPort,min=0,max=65535,restart,fixed"`
	Idle time.Duration `rmq:"serverChannelMaxIdleTimeSeconds,s,min=1,restart"` // idle connections are closed after this time
	// ProxyProtocol contains the IP addresses and CIDR ranges of load balancers that may send PROXY headers. Other connections
	// that start with a PROXY header are closed.
	ProxyProtocol []string `rmq:"proxyProtocolTrustedAddresses,restart,fixed"`
}

// FileConfig contains the paths of files.
type FileConfig struct {
	KV       string `rmq:"kvConfigPath,restart,fixed"`    // key-value settings; "": in memory only
	Settings string `rmq:"configStorePath,restart,fixed"` // settings changed by requests (config.SaveSealedChanges), read at the next start; "": not saved
	// BlackList contains the keys of settings that requests cannot change.
	BlackList []string `rmq:"configBlackList,fixed"`
}

// RouteConfig contains the settings of responses to clients.
type RouteConfig struct {
	ActingMaster  bool          `rmq:"supportActingMaster"` // show the slave with the smallest id as master if there is no master
	OrderConf     bool          `rmq:"orderMessageEnable"`  // add the topic's value of ORDER_TOPIC_CONFIG to its route
	AllTopicList  bool          `rmq:"enableAllTopicList"`  // allow requests for the list of all topics
	TopicList     bool          `rmq:"enableTopicList"`     // allow requests for the topics of a cluster and for unit topics
	WaitForBroker bool          `rmq:"needWaitForService"`  // refuse route requests until StartupWait after the start
	StartupWait   time.Duration `rmq:"waitSecondsForService,s,min=0"`
}

// BrokerConfig contains the settings of broker registrations.
type BrokerConfig struct {
	ScanInterval    time.Duration `rmq:"scanNotActiveBrokerInterval,ms,min=10"` // between checks for expired brokers
	UnregisterQueue int           `rmq:"unRegisterBrokerQueueCapacity,min=1"`   // maximum number of waiting unregistrations; others are refused
	CompleteTopics  bool          `rmq:"deleteTopicWithBrokerRegistration"`     // a registration contains all topics of the broker: remove its other topics
	ReturnOrder     bool          `rmq:"returnOrderTopicConfigToBroker"`        // return ORDER_TOPIC_CONFIG in the response to a registration
	NotifyMinID     bool          `rmq:"notifyMinBrokerIdChanged"`              // notify brokers when the smallest id of their broker name changes
}

// PoolConfig contains the settings of the pool for requests that write to disk.
type PoolConfig struct {
	Workers  int `rmq:"defaultThreadPoolNums,min=1,restart"`
	Capacity int `rmq:"defaultThreadPoolQueueCapacity,min=1,restart"`
}

// DefaultConfig returns RocketMQ's default settings, except that configStorePath is empty: settings changed by requests are not
// saved.
func DefaultConfig() Config {
	home, err := os.UserHomeDir()
	if err != nil {
		home = "."
	}
	return Config{
		Listen: ListenConfig{Bind: "0.0.0.0", Port: 9876, Idle: 120 * time.Second},
		Files: FileConfig{
			KV:        filepath.Join(home, "namesrv", "kvConfig.json"),
			BlackList: []string{"configBlackList", "configStorePath", "kvConfigPath"},
		},
		Routes:  RouteConfig{AllTopicList: true, TopicList: true, StartupWait: 45 * time.Second},
		Brokers: BrokerConfig{ScanInterval: 5 * time.Second, UnregisterQueue: 3000, ReturnOrder: true},
		Pool:    PoolConfig{Workers: 16, Capacity: 10000},
	}
}

// Validate returns an error that lists all invalid settings, or nil.
func (c *Config) Validate() error {
	var faults []error
	check := func(ok bool, keys fault.Keys, format string, a ...any) {
		if !ok {
			faults = append(faults, keys.Errorf(format, a...))
		}
	}
	check(c.Listen.Port >= 0 && c.Listen.Port <= 65535, fault.Of("listenPort"),
		"listenPort=%d is not a port", c.Listen.Port)
	check(c.Listen.Idle > 0, fault.Of("serverChannelMaxIdleTimeSeconds"),
		"serverChannelMaxIdleTimeSeconds must be at least 1")
	check(c.Routes.StartupWait >= 0, fault.Of("waitSecondsForService"),
		"waitSecondsForService must not be negative")
	check(c.Brokers.ScanInterval >= 10*time.Millisecond, fault.Of("scanNotActiveBrokerInterval"),
		"scanNotActiveBrokerInterval must be at least 10")
	check(c.Brokers.UnregisterQueue > 0, fault.Of("unRegisterBrokerQueueCapacity"),
		"unRegisterBrokerQueueCapacity must be at least 1")
	check(c.Pool.Workers > 0, fault.Of("defaultThreadPoolNums"), "defaultThreadPoolNums must be at least 1")
	check(c.Pool.Capacity > 0, fault.Of("defaultThreadPoolQueueCapacity"),
		"defaultThreadPoolQueueCapacity must be at least 1")
	_, err := remoting.ParseAddresses(c.Listen.ProxyProtocol)
	check(err == nil, fault.Of(remoting.ProxyProtocolKey), "%s: %w", remoting.ProxyProtocolKey, err)
	return errors.Join(faults...)
}
