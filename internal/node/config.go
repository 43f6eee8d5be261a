// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/nameserver"
	"github.com/goddard-mq/goddard/internal/node/mirrorsite"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// Config is the configuration of a process. A role that is nil does not run in it.
type Config struct {
	// Memory is the budget that all roles share. If it is nil, the node creates one with the default limit.
	Memory *budget.Budget

	Env environ.Env // zero: the real machine

	NameServer *nameserver.Config
	Broker     *broker.Config
	Cluster    *ClusterConfig     // nil: the process has no controller
	Console    *ConsoleConfig     // served at HTTP; nil: none
	Mirror     *mirrorsite.Config // nil: no other cluster is copied
	Proxy      *ProxyConfig       // the gRPC endpoint; nil: none
	Kafka      *KafkaConfig       // the Kafka endpoint; nil: none
	// Listeners are further ports for clients. They need a name server, a broker or the gRPC endpoint in the process.
	Listeners []ListenerConfig
	// DrainTime is how long the process keeps serving after a planned stop has begun and its health checks fail. See
	// DrainSettings.
	DrainTime time.Duration
	// ListenerFile is where the process keeps the addresses from 'goddard listener set'. If it is "", a restart
	// discards them.
	ListenerFile string
	// ControllerDir is where a single server stores the state of its controller when another server joins it. "": none can join.
	ControllerDir string
	// MetadataDir is where the process keeps its metadata.Store. "": in memory.
	MetadataDir string
	// AuditDir is where the process keeps its audit log. "": it has none, except that of the console.
	AuditDir string
	// ActivityDir is where the process keeps the activity of users. "": in memory.
	ActivityDir string
	// EventsFile is where the process keeps its events. "": in memory.
	EventsFile string
	// JudgeEvery is the time between two searches for findings, see package judge. 0: the process searches for none.
	JudgeEvery time.Duration
	// Rack is the same for servers that can fail together; "": none is known.
	Rack string
	// Pinned are the keys of the broker's settings in flags and environment, see broker.Deps.
	Pinned []string
	// InFile are the keys of the broker's settings in its configuration file.
	InFile []string
	// Alone is true if the broker has no controllers, and registers only with the name server of this process.
	Alone bool
	// LoadFurther loads the settings again, for the Broker of a further group, which has some own settings. Needed with Cluster or
	// ControllerDir.
	LoadFurther func(own []config.KV) (Config, error)

	Access *AccessConfig // nil: access control is off
	// AccessDeclined is true if the operator has chosen --auth=off.
	AccessDeclined bool
	// AllowLocalAdmin is true if mqadmin on this machine may manage users while access control is off.
	AllowLocalAdmin bool
	// Notices name protections that the settings ask for and that are not enforced, see AccessNotices.
	Notices []string

	// ClusterKey is the key that the servers of a cluster share.
	ClusterKey clusterkey.Config
	// TLS is that of all ports, and of the connections to other servers.
	TLS tlsconfig.Config
	// Remote is how a console or a proxy without a broker reaches its cluster.
	Remote Remote

	HTTP          string // where health, metrics and profiles are served, HOST:PORT; "": nowhere
	HTTPOptional  bool   // the process runs without HTTP if its port is in use
	Exporter      string // where only metrics are served, HOST:PORT; "": nowhere
	RemotePprof   bool   // serve profiles to other machines, too
	PublicMetrics bool   // serve the metrics without a login, also with access control
	Version       string // of the binary
	Revision      string // of the source, "" when unknown
	Logger        *slog.Logger

	// Changes, if set, passes changed settings to the running roles.
	Changes <-chan Changes
	// Prepare, if set, creates what must exist before the server is ready. It needs a Broker that is no slave and no
	// mirror. It is called again after each error, except after a FinalError, which stops the node.
	Prepare func(context.Context, Site) error
	// Started, if set, is called once when all roles serve, and Prepare has succeeded.
	Started func(Addresses)
}

// Remote holds what a process needs to be a client of a cluster.
type Remote struct {
	TLS         tlsconfig.Client    // zero: as Config.TLS says
	Credentials signing.Credentials // of the console
}

// Changes are settings to change while the roles run.
type Changes struct {
	NameServer, Broker []config.KV
	// Removed are the keys in Broker that no source has any more. They count as not chosen again.
	Removed []string
}

// Defaults returns the default settings of the roles.
func Defaults(nameServer, withBroker bool) Config {
	var c Config
	if nameServer {
		c.NameServer = new(nameserver.DefaultConfig())
	}
	if withBroker {
		c.Broker = new(broker.DefaultConfig())
	}
	return c
}

// Targets returns the Configs of the roles, which package config fills. If both roles run, keys that every server has,
// such as listenPort, apply to the broker.
func (c *Config) Targets() []config.Target {
	var targets []config.Target
	if c.Broker != nil {
		targets = append(targets, config.Target{Config: c.Broker})
	}
	if c.NameServer != nil {
		t := config.Target{Config: c.NameServer}
		if c.Broker != nil {
			t.Except = []string{"bindAddress", "listenPort"}
		}
		targets = append(targets, t)
	}
	return targets
}

// Layout returns the settings for the paths within a data directory.
func (c *Config) Layout(data string) config.Layer {
	layer := config.Layer{Source: config.FromDefault}
	add := func(key string, path ...string) {
		layer.Add("--data", key, filepath.Join(append([]string{data}, path...)...))
	}
	if c.Broker != nil {
		add("storePathRootDir", "store")
		add("brokerConfigPath", "store", "config", "broker.properties")
	}
	if c.NameServer != nil {
		add("kvConfigPath", "namesrv", "kvConfig.json")
		add("configStorePath", "namesrv", "namesrv.properties")
	}
	return layer
}

// JoinedCluster reports whether the files in ControllerDir belong to the controller of a cluster.
func (c *Config) JoinedCluster() bool {
	return c.ControllerDir != "" && controller.IsMember(c.Env.FS(), c.ControllerDir)
}

// Kept returns the settings that requests changed while the roles ran before. The file that holds them is a setting
// itself.
func (c *Config) Kept() ([]config.Layer, error) {
	var layers []config.Layer
	add := func(load func(vfs.FS, string) (config.Layer, error), fsys vfs.FS, path string, only any) error {
		if path == "" {
			return nil
		}
		layer, err := load(fsys, path)
		layer.Only = only
		layer.Settings = slices.DeleteFunc(layer.Settings, func(s config.Setting) bool {
			return s.Key == config.DefaultsKey // A value that a server has saved must not stop the start.
		})
		layers = append(layers, layer)
		return err
	}
	if c.Broker != nil {
		intact := inventory.View(c.Env.FS(), c.Broker.Store.Root)
		if err := add(config.LoadChanges, intact, c.Broker.Identity.ChangesPath, c.Broker); err != nil {
			return nil, err
		}
	}
	if c.NameServer != nil {
		load := config.LoadEditedChanges
		if c.JoinedCluster() {
			load = config.LoadChanges
		}
		if err := add(load, c.Env.FS(), c.NameServer.Files.Settings, c.NameServer); err != nil {
			return nil, err
		}
	}
	return layers, nil
}
