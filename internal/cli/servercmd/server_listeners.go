// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/node"
)

const listenerUsage = "one port for name server, brokers and gRPC behind a port mapping or a load balancer, as `NAME=BIND_HOST:PORT,ADVERTISED_HOST:PORT`; " +
	"add ,group-ports=N for old clients of N broker groups; can be repeated"

// The listener of rmq-proxy.json has this name, and RocketMQ's default port.
const (
	proxyListenerName = "remoting"
	proxyListenerPort = "8080"
)

// setListeners adds the listeners of --listener and of rmq-proxy.json. A semicolon separates several in one value, as in GODDARD_LISTENER.
func (f *serverFlags) setListeners(s *settings) error {
	if events := s.node.EventsFile; events != "" { // processes that share a data directory have different file names
		s.node.ListenerFile = filepath.Join(filepath.Dir(filepath.Dir(events)), "listeners", filepath.Base(events))
	}
	taken := map[string]bool{}
	for text := range strings.SplitSeq(strings.Join(f.listeners, ";"), ";") {
		if strings.TrimSpace(text) == "" {
			continue
		}
		c, err := node.ParseListener(text, s.bindHost(f))
		if err != nil {
			return command.Usagef("--listener %.400s: %v", text, err)
		}
		if taken[c.Name] {
			return command.Usagef("--listener: two listeners have the name %s", c.Name)
		}
		if c.GroupPorts > 0 && (s.node.Cluster == nil || s.node.NameServer == nil) {
			s.warnings = append(s.warnings, "--listener "+c.Name+": group-ports has no effect without 'goddard server --join': routes name the main port")
		}
		taken[c.Name], s.node.Listeners = true, append(s.node.Listeners, c)
	}
	p := &s.proxyFile
	if p.listenPort == "" && p.accessHost == "" || taken[proxyListenerName] {
		return nil
	}
	c, err := p.listener(s.bindHost(f))
	if err != nil {
		return fmt.Errorf("%s: %w", p.name, err)
	}
	if p.listenPort == "" {
		s.warnings = append(s.warnings, p.name+": remotingListenPort has no number, so remotingAccessAddr gets the default port "+proxyListenerPort)
	}
	s.node.Listeners = append(s.node.Listeners, c)
	return nil
}

// listener returns the listener that remotingListenPort and remotingAccessAddr describe.
func (p *proxyFile) listener(bindHost string) (node.ListenerConfig, error) {
	port := cmp.Or(p.listenPort, proxyListenerPort)
	c := node.ListenerConfig{Name: proxyListenerName, Bind: net.JoinHostPort(bindHost, port), Optional: true}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 && p.accessHost != "" {
		return c, fmt.Errorf("remotingListenPort is %.64q: want a number from 1 to 65535", port)
	}
	if p.accessHost == "" {
		return c, nil
	}
	if c.Advertised = net.JoinHostPort(strings.Trim(p.accessHost, "[]"), port); c.CheckAdvertised(c.Advertised) != nil {
		return c, fmt.Errorf("remotingAccessAddr is %.300q: want the host that clients connect to, without a port; to advertise another port, "+
			"use --listener %s=:%s,HOST:PORT", p.accessHost, proxyListenerName, port)
	}
	return c, nil
}
