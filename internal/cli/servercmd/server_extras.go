// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// extras holds these settings. --print-config shows them only if they are set.
type extras struct {
	exporter   exporterSettings
	controller controllerSettings
	tls        tlsconfig.Settings
	access     accessSettings
	drain      *node.DrainSettings
	proxy      *node.ProxySettings // nil: the process has no gRPC endpoint
}

// targets sets the defaults and returns what to fill in a process with the given roles.
func (e *extras) targets(r roles) []config.Target {
	e.exporter = exporterSettings{Type: "DISABLE", Port: 5557, own: r.broker || r.controller || r.proxy, controller: &e.controller}
	e.controller = controllerSettings{Type: "DLedger", roles: r}
	exporter, secure := config.Target{Config: &e.exporter, Extra: true}, config.Target{Config: &e.tls, Extra: true}
	access := config.Target{Config: &e.access, Extra: true}
	e.drain = node.DefaultDrainSettings()
	targets := []config.Target{exporter, secure, access, {Config: e.drain, Extra: true}}
	if r.proxy {
		e.proxy = node.DefaultProxySettings()
		targets = append(targets, config.Target{Config: e.proxy, Extra: true})
	}
	if r.broker && r.nameServer { // the controller of a server is started by --join
		return targets
	}
	return append(targets, config.Target{Config: &e.controller, Extra: true})
}

// drainKey is the key of node.DrainSettings.Time.
const drainKey = "drainTimeSeconds"

// setDrainTime sets how long the process keeps serving at a planned stop. The listeners and the gRPC endpoint must be
// configured already, because the default depends on them.
func (s *settings) setDrainTime() {
	source, _ := s.loaded.Source(config.Target{Config: s.extras.drain}, drainKey)
	if source != config.FromDefault || s.node.UsuallyBalanced() {
		s.node.DrainTime = s.extras.drain.Time
	}
}

// exporterSettings are those of the port that metricsExporterType=PROM opens.
type exporterSettings struct {
	Type string `rmq:"metricsExporterType,oneof=DISABLE|PROM|OTLP_GRPC|LOG"`
	Host string `rmq:"metricsPromExporterHost"`
	Port int32  `rmq:"metricsPromExporterPort,min=0,max=65535,fixed"`

	own        bool // the process has a broker, or only a controller or a proxy. RocketMQ's name server has no metrics
	controller *controllerSettings
}

func (e *exporterSettings) opensPort() bool {
	return e.Type == "PROM" && (e.own || e.controller.runs())
}

// Unused returns why settings have no effect, by key.
func (e *exporterSettings) Unused() map[string]string {
	if e.opensPort() {
		return nil
	}
	const needs = "has no effect without metricsExporterType=PROM at a broker or controller"
	unused := map[string]string{"metricsPromExporterHost": needs, "metricsPromExporterPort": needs}
	if !e.controller.roles.broker {
		unused["metricsExporterType"] = "has no effect here: metrics are served below /metrics of --http-listen"
	}
	return unused
}

// controllerSettings are those of RocketMQ's controller, alone or in a name server.
type controllerSettings struct {
	InNameServer bool     `rmq:"enableControllerInNamesrv"`
	Type         string   `rmq:"controllerType"`
	Dir          string   `rmq:"controllerStorePath"`
	Peers        []string `rmq:"controllerDLegerPeers"` // ID-HOST:PORT
	Self         string   `rmq:"controllerDLegerSelfId"`
	Group        string   `rmq:"controllerDLegerGroup"` // not needed: a cluster has a random id
	RaftPeers    string   `rmq:"jRaftInitConf"`         // HOST:PORT, separated by commas. They only identify the controllers
	RaftSelf     string   `rmq:"jRaftServerId"`
	RaftAddrs    string   `rmq:"jRaftControllerRPCAddr"` // for brokers, in the order of RaftPeers

	roles  roles
	joined bool // --join is set, and overrides the peers
}

// runs reports whether the settings start a controller.
func (c *controllerSettings) runs() bool {
	return !c.joined && (c.roles.nameServer && c.InNameServer || c.roles.controller && (len(c.Peers) > 0 || c.isRaft()))
}

func (c *controllerSettings) isRaft() bool { return strings.EqualFold(c.Type, "jRaft") }

// Unused returns why settings have no effect, by key.
func (c *controllerSettings) Unused() map[string]string {
	why := "has no effect: it is a setting of a controller"
	switch {
	case c.runs():
		return nil
	case c.joined:
		why = "has no effect: --join names the servers of the cluster"
	case c.roles.nameServer:
		why = "has no effect without enableControllerInNamesrv=true"
	}
	unused := map[string]string{}
	for _, f := range config.Fields(c) {
		unused[f.Key] = why
	}
	return unused
}

// members returns the addresses at which brokers reach the controllers, and the index and id of this one.
func (c *controllerSettings) members() (addrs []string, self int, id string, err error) {
	key, selfKey, id := "controllerDLegerPeers", "controllerDLegerSelfId", c.Self
	var ids []string
	if c.isRaft() {
		key, selfKey, id = "jRaftControllerRPCAddr", "jRaftServerId", c.RaftSelf
		if ids, addrs = command.SplitAddrs(c.RaftPeers), command.SplitAddrs(c.RaftAddrs); len(ids) != len(addrs) {
			return nil, 0, "", errors.New("jRaftInitConf and jRaftControllerRPCAddr must list the same number of controllers")
		}
	} else {
		for _, peer := range c.Peers {
			name, addr, ok := strings.Cut(peer, "-")
			if !ok {
				return nil, 0, "", fmt.Errorf("%s has %q: want ID-HOST:PORT of each controller, separated by semicolons", key, peer)
			}
			ids, addrs = append(ids, name), append(addrs, addr)
		}
	}
	if len(addrs) == 0 {
		return nil, 0, "", fmt.Errorf("%s is missing: want the addresses of all controllers", key)
	}
	for _, addr := range addrs {
		if host, _, err := splitListen(key, addr); err != nil || host == "" {
			return nil, 0, "", fmt.Errorf("%s has %q: want HOST:PORT of each controller", key, addr)
		}
	}
	if self = slices.Index(ids, id); self < 0 {
		return nil, 0, "", fmt.Errorf("%s=%s: want one of %s", selfKey, id, strings.Join(ids, ", "))
	}
	return addrs, self, strings.NewReplacer(":", "-", "/", "-", `\`, "-").Replace(id), nil
}

// controllerOfFile makes the process a controller of the cluster that its settings list. Like RocketMQ's, it has a port of its own.
func (f *serverFlags) controllerOfFile(s *settings, flags *pflag.FlagSet) error {
	c := &s.extras.controller
	if c.joined = len(f.join) > 0; !c.runs() {
		return nil
	}
	addrs, self, id, err := c.members()
	if err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(addrs[self])
	onHost := func(addr string) bool {
		return addr != addrs[self] && strings.HasPrefix(addr, net.JoinHostPort(host, ""))
	}
	if slices.ContainsFunc(addrs, onHost) && !flags.Changed("data") { // as in RocketMQ's examples
		s.data = filepath.Join(s.data, id)
		s.node.ControllerDir = filepath.Join(s.data, "controller")
		layout := s.node.Layout(s.data)
		layout.Settings = slices.DeleteFunc(layout.Settings, func(set config.Setting) bool {
			source, _ := s.loaded.Source(config.Target{Config: s.node.NameServer}, set.Key)
			return source != config.FromDefault
		})
		if err := s.loaded.Lay(layout); err != nil {
			return err
		}
	}
	if c.Dir != "" { // RocketMQ's files there have another format, and stay
		s.node.ControllerDir = filepath.Join(c.Dir, "goddard-"+id, "controller")
	}
	listen := net.JoinHostPort(s.bindHost(f), port)
	if flags.Changed("controller-listen") {
		if listen, err = f.controllerAddr(); err != nil {
			return err
		}
	}
	s.node.Cluster = &node.ClusterConfig{Join: addrs, Dir: s.node.ControllerDir, Listen: listen, Advertise: cmp.Or(f.advertise, host)}
	return nil
}

// bindHost returns the host on which the main port of the process listens.
func (s *settings) bindHost(f *serverFlags) string {
	switch {
	case s.node.Broker != nil:
		return s.node.Broker.Identity.Bind
	case s.node.NameServer != nil:
		return s.node.NameServer.Listen.Bind
	}
	return cmp.Or(f.listen, f.defaultHost())
}

// exporterAddr returns the HOST:PORT that metricsExporterType=PROM opens, or "".
func (s *settings) exporterAddr(f *serverFlags) string {
	e := &s.extras.exporter
	if !e.opensPort() {
		return ""
	}
	return net.JoinHostPort(cmp.Or(e.Host, s.bindHost(f)), strconv.Itoa(int(e.Port)))
}
