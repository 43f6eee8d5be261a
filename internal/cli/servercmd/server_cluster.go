// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"net"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

// checkJoin checks --join and the flags about groups, and adds the default port to addresses without one.
func (f *serverFlags) checkJoin(r roles) error {
	mostGroups := node.MaxGroups
	if f.replicas > 0 {
		mostGroups = node.MostPlacedGroups(f.replicas)
	}
	switch {
	case f.replicas < 0 || f.replicas > node.MaxReplicas:
		return command.Usagef("--replicas %d: want a number from 1 to %d", f.replicas, node.MaxReplicas)
	case f.groups < 0 || f.groups > mostGroups:
		return command.Usagef("--groups %d: want a number up to %d", f.groups, mostGroups)
	case len(f.rack) > node.MaxRack || !utf8.ValidString(f.rack) || strings.ContainsFunc(f.rack, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }):
		return command.Usagef("--rack %.80q: want a name of up to %d bytes without spaces", f.rack, node.MaxRack)
	}
	for i, addr := range f.join {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			_, port, _ := net.SplitHostPort(defaultNameServerListen)
			addr = net.JoinHostPort(strings.Trim(addr, "[]"), port)
		}
		host, _, err := splitListen("--join", addr)
		if err != nil {
			return err
		}
		if host == "" || strings.ContainsAny(host, " /") {
			return command.Usagef("--join=%s: want HOST or HOST:PORT of each server", f.join[i])
		}
		f.join[i] = addr
	}
	return nil
}

// inCluster reports whether the process is a server of a cluster: --join or --mirror is set, it has belonged to one before, or it has the backup of one.
func (f *serverFlags) inCluster(s *settings, r roles) bool {
	return r.canJoin() && (len(f.join) > 0 || len(f.mirror.nameServers) > 0 || node.InCluster(s.node.ControllerDir) || r.nameServer && restoredWithGroups(s.data))
}

// controllerAddr returns the HOST:PORT of --controller-listen.
func (f *serverFlags) controllerAddr() (string, error) {
	host, port, err := splitListen("--controller-listen", f.controllerListen)
	return net.JoinHostPort(cmp.Or(host, f.listen, f.defaultHost()), port), err
}

// setCluster completes the settings of a server of a cluster.
func (f *serverFlags) setCluster(s *settings, flags *pflag.FlagSet, r roles) error {
	s.node.Rack = f.rack
	if s.node.Cluster != nil { // see controllerOfFile
		return nil
	}
	if !f.inCluster(s, r) {
		switch {
		case f.groups > 1:
			return command.Usagef("--groups %d needs --join: a single server has one broker group", f.groups)
		case f.replicas > 1:
			return command.Usagef("--replicas %d needs --join: a single server has the only copy of its messages", f.replicas)
		case r.controller:
			return command.Usagef("--join is missing: want the servers of the cluster, separated by commas, or a file (-c) with controllerDLegerPeers")
		}
		return nil
	}
	c := &node.ClusterConfig{Join: f.join, Dir: s.node.ControllerDir, Advertise: f.advertise, Groups: f.groups, Replicas: f.replicas}
	c.NoReplicasChosen = r.nameServer && !flags.Changed("replicas")
	if r.controller {
		var err error
		if c.Listen, err = f.controllerAddr(); err != nil {
			return err
		}
	}
	if b := s.node.Broker; b != nil {
		source, _ := s.loaded.Source(config.Target{Config: b}, "brokerName")
		c.Named = source != config.FromDefault && source != ""
		if len(f.nameServers) > 0 {
			return command.Usagef("--nameserver and --join exclude each other: with --join, the broker registers with all name servers of the cluster")
		}
		for _, key := range []string{"namesrvAddr", "controllerAddr"} {
			if source, where := s.loaded.Source(config.Target{Config: b}, key); source == config.FromFile {
				s.warnings = append(s.warnings, where+": "+key+" has no effect: a server of a cluster uses all servers of the cluster")
			}
		}
	}
	s.node.Cluster = c
	return nil
}
