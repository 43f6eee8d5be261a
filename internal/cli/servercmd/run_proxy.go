// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

func NewProxy() *cobra.Command {
	return newRunCommand(&cobra.Command{
		Use:   "proxy",
		Short: "Start the gRPC endpoint for RocketMQ 5 clients alone",
		Long: `Start the gRPC endpoint for RocketMQ 5 clients in front of a running cluster, of Goddard or
RocketMQ. 'goddard server' includes it.

The endpoint stores nothing, and accepts TLS and plain text on the same port. By default, it listens
on 127.0.0.1. --listen 0.0.0.0 makes it reachable from the network. With --auth, it copies the users
of the brokers and checks each call.

-pc reads RocketMQ's rmq-proxy.json; the ports then listen on all addresses, as in RocketMQ. -pm
local, or that proxyMode in the file, also starts a broker with the file of -bc, like
'goddard broker --enable-proxy'.`,
		Example: `  goddard proxy -n 192.0.2.7:9876
  goddard proxy -pc conf/rmq-proxy.json --auth=off
  goddard proxy -n 192.0.2.7:9876 --grpc-listen 0.0.0.0:8081 --grpc-cert-file cert.pem --grpc-key-file key.pem --auth`,
	}, roles{proxy: true})
}

const defaultGRPCListen = ":8081"

// grpcFlags are the flags of the gRPC endpoint.
type grpcFlags struct {
	listen, certFile, keyFile string
	file, mode                string // rmq-proxy.json, and what overrides its proxyMode
	enabled                   bool   // in the process of a broker
}

func (g *grpcFlags) addTo(flags *pflag.FlagSet, r roles) {
	help := "HOST defaults to --listen"
	if r.broker {
		help = "HOST defaults to that of the broker; an empty value disables the port"
	}
	if !r.proxy {
		flags.BoolVar(&g.enabled, "enable-proxy", false, "also serve the gRPC clients of RocketMQ 5; reads rmq-proxy.json and broker.conf in $ROCKETMQ_HOME/conf, unless -pc and -c name other files")
		help += "; needs --enable-proxy"
	}
	flags.StringVar(&g.file, "proxy-config", "", "RocketMQ's rmq-proxy.json, a `file` with settings of the gRPC endpoint")
	if !r.broker {
		flags.StringVar(&g.mode, "proxy-mode", "", "`MODE`: cluster, or local to start a broker too (default: proxyMode of the file, or cluster)")
	}
	flags.StringVar(&g.listen, "grpc-listen", defaultGRPCListen, "`HOST:PORT` for the gRPC clients of RocketMQ 5, with and without TLS; "+help)
	flags.StringVar(&g.certFile, "grpc-cert-file", "", "PEM `file` with the TLS certificate for gRPC clients (default: tls.server.certPath, or a generated one)")
	flags.StringVar(&g.keyFile, "grpc-key-file", "", "PEM `file` with the key of that certificate")
}

// addProxy adds the gRPC endpoint to the settings of a process, unless it is disabled. By default it is reachable from the same networks
// as the broker.
func (f *serverFlags) addProxy(s *settings, flags *pflag.FlagSet, environ []string) error {
	g, own := &f.grpc, s.extras.proxy
	if (g.certFile == "") != (g.keyFile == "") {
		return command.Usagef("--grpc-cert-file and --grpc-key-file are needed together")
	}
	if g.listen == "" {
		return nil
	}
	host, port, err := splitListen("--grpc-listen", g.listen)
	if err != nil {
		return err
	}
	c := &node.ProxyConfig{CertFile: g.certFile, KeyFile: g.keyFile, Checks: &own.Checks, Timings: &own.Timings}
	c.ProxyProtocol = own.ProxyProtocol
	if !flags.Changed("grpc-listen") {
		source, _ := s.loaded.Source(config.Target{Config: own}, "grpcServerPort")
		port, c.Optional = strconv.Itoa(int(own.Port)), s.node.NameServer != nil && source == config.FromDefault
	}
	if c.CertFile == "" && !own.TestMode {
		usual := filepath.Join(cmp.Or(proxyHome(environ), f.homeOfConfig()), "conf", "tls", "rocketmq")
		c.CertFile, c.KeyFile, c.KeyPassword = cmp.Or(own.CertFile, usual+".crt"), cmp.Or(own.KeyFile, usual+".key"), own.KeyPassword
	}
	c.Listen, s.node.Proxy = net.JoinHostPort(cmp.Or(host, s.bindHost(f)), port), c
	return nil
}

// loadProxy completes the settings of a process that runs only the gRPC endpoint.
func (f *serverFlags) loadProxy(s *settings, flags *pflag.FlagSet, environ []string) error {
	if len(f.nameServers) == 0 && s.proxyFile.nameServers != "" {
		if err := (*command.AddrList)(&f.nameServers).Set(s.proxyFile.nameServers); err != nil {
			return fmt.Errorf("%s: namesrvAddr: %w", s.proxyFile.name, err)
		}
	}
	s.targets = s.extras.targets(roles{proxy: true})
	nameServers, err := f.loadWithoutSettings(s, flags, environ)
	if err == nil {
		err = f.addProxy(s, flags, environ)
	}
	if err != nil {
		return err
	}
	if s.node.Proxy == nil {
		return command.Usagef("--grpc-listen is empty: the proxy needs a port")
	}
	s.node.Proxy.NameServers, s.node.Exporter = nameServers, s.exporterAddr(f)
	err = f.setProxyAccess(s, environ)
	s.warnings = slices.Concat(s.warnings, s.loaded.Unused(), s.proxyFile.unusedAccess(&s.node))
	return err
}

// loadWithoutSettings reads the flags that the console and the proxy share when they run alone, and returns the name servers.
func (f *serverFlags) loadWithoutSettings(s *settings, flags *pflag.FlagSet, environ []string) (nameServers []string, err error) {
	if _, err = f.listenLayer(flags); err != nil {
		return nil, err
	}
	if err := f.setHTTP(s, flags); err != nil {
		return nil, err
	}
	s.node.RemotePprof = f.remotePprof
	s.node.PublicMetrics = f.publicMetrics
	if err := f.loadExtras(s, environ); err != nil {
		return nil, err
	}
	if len(f.nameServers) == 0 {
		f.nameServers = command.SplitAddrs(s.java.NameServers.Value)
	}
	var to command.Connection
	if err := to.UseDefault(f.nameServers); err != nil {
		return nil, err
	}
	s.node.Remote = node.Remote{TLS: to.TLSOptions, Credentials: to.Credentials}
	return to.NameServers, nil
}
