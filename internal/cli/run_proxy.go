// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"cmp"
	"net"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/node"
)

func newProxy() *cobra.Command {
	return newRunCommand(&cobra.Command{
		Use:   "proxy",
		Short: "Start the gRPC endpoint for RocketMQ 5 clients alone",
		Long: `Start the gRPC endpoint for RocketMQ 5 clients in front of a running cluster, of Goddard or RocketMQ. 'goddard server' includes it.

The endpoint stores nothing, and accepts TLS and plain text on the same port. By default, it listens on 127.0.0.1. --listen 0.0.0.0
makes it reachable from the network. With --auth, it copies the users of the brokers and checks each call.`,
		Example: `  goddard proxy -n 192.0.2.7:9876
  goddard proxy -n 192.0.2.7:9876 --grpc-listen 0.0.0.0:8081 --grpc-cert-file cert.pem --grpc-key-file key.pem`,
	}, roles{proxy: true})
}

const defaultGRPCListen = ":8081"

// grpcFlags are the flags of the gRPC endpoint.
type grpcFlags struct{ listen, certFile, keyFile string }

func (g *grpcFlags) addTo(flags *pflag.FlagSet, r roles) {
	help := "HOST defaults to --listen"
	if r.broker {
		help = "HOST defaults to that of the broker; empty: disabled"
	}
	flags.StringVar(&g.listen, "grpc-listen", defaultGRPCListen, "`HOST:PORT` for the gRPC clients of RocketMQ 5, with and without TLS; "+help)
	flags.StringVar(&g.certFile, "grpc-cert-file", "", "PEM `file` with the TLS certificate for gRPC clients (default: tls.server.certPath, or a generated one)")
	flags.StringVar(&g.keyFile, "grpc-key-file", "", "PEM `file` with the key of that certificate")
}

// config returns the configuration of the endpoint, or nil if it is disabled.
func (g *grpcFlags) config(defaultHost string) (*node.ProxyConfig, error) {
	if (g.certFile == "") != (g.keyFile == "") {
		return nil, usagef("--grpc-cert-file and --grpc-key-file are needed together")
	}
	if g.listen == "" {
		return nil, nil
	}
	host, port, err := splitListen("--grpc-listen", g.listen)
	if err != nil {
		return nil, err
	}
	return &node.ProxyConfig{Listen: net.JoinHostPort(cmp.Or(host, defaultHost), port), CertFile: g.certFile, KeyFile: g.keyFile}, nil
}

// addProxy adds the gRPC endpoint to the settings of a server. By default it is reachable from the same networks as the broker.
func (f *serverFlags) addProxy(s *settings, flags *pflag.FlagSet) (err error) {
	if s.node.Proxy, err = f.grpc.config(s.node.Broker.Identity.Bind); s.node.Proxy != nil {
		s.node.Proxy.Optional = !flags.Changed("grpc-listen")
	}
	return err
}

// loadProxy completes the settings of a process that runs only the gRPC endpoint.
func (f *serverFlags) loadProxy(s *settings, flags *pflag.FlagSet, environ []string) (err error) {
	nameServers, err := f.loadWithoutSettings(s, flags, environ)
	if err != nil {
		return err
	}
	if s.node.Proxy, err = f.grpc.config(cmp.Or(f.listen, f.defaultHost())); err != nil {
		return err
	}
	if s.node.Proxy == nil {
		return usagef("--grpc-listen is empty: the proxy needs a port")
	}
	s.node.Proxy.NameServers = nameServers
	return f.setProxyAccess(s)
}

// loadWithoutSettings reads the flags that the console and the proxy share when they run alone, and returns the name servers.
func (f *serverFlags) loadWithoutSettings(s *settings, flags *pflag.FlagSet, environ []string) (nameServers []string, err error) {
	if _, err = f.listenLayer(flags); err != nil {
		return nil, err
	}
	if s.node.HTTP, err = f.http(); err != nil {
		return nil, err
	}
	s.node.RemotePprof = f.remotePprof
	if err := f.loadOnlyTLS(s, environ); err != nil {
		return nil, err
	}
	var to connection
	if err := to.useDefault(f.nameServers); err != nil {
		return nil, err
	}
	s.node.Remote = node.Remote{TLS: to.tls, Credentials: to.credentials}
	return to.nameServers, nil
}
