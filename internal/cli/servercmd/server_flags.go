// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/node"
)

// serverFlags holds the flags of the commands that start servers.
type serverFlags struct {
	env environ.Env // env is the network, the disk and the clock of the server. See cli.WithEnv.

	data             string
	dev              devFlag
	apply            string
	console          bool
	sso              node.SSOConfig
	configFile       string
	listen           string
	advertise        string
	listeners        []string
	nameServers      []string
	nameServerListen string
	brokerListen     string
	haListen         string
	controllerListen string
	join             []string
	keyFile          string
	keyOptional      bool
	groups           int
	replicas         int
	rack             string
	mirror           mirrorFlags
	httpListen       string
	grpc             grpcFlags
	kafka            kafkaFlags
	set              []string
	printConfig      bool
	asScript         bool // asScript is true if the program runs in place of a RocketMQ script, such as mqbroker.
	ignored          []string
	auth             authMode
	firstKeyFile     string
	remotePprof      bool
	publicMetrics    bool
	logLevel         string
	logFormat        string
	logFile          string
	memory           memoryFlag
	logFileSize      uint32
	logFiles         uint

	loading sync.Mutex      // loading is held while load runs.
	byEnv   map[string]bool // byEnv has the names of the flags that were set by environment variables.
	// envNames lists the names of all supported environment variables for flags, such as GODDARD_DATA for --data. It
	// includes those that are not present in the environment.
	envNames []string
}

// These are the addresses on which servers listen by default. The ports are those of RocketMQ. The host is left empty
// here, because it depends on how the server is started: serverFlags.defaultHost chooses 127.0.0.1 or 0.0.0.0.
const (
	defaultNameServerListen = ":9876"
	defaultBrokerListen     = ":10911"
	defaultHTTPListen       = ":8080"
	defaultControllerListen = ":9878"
)

// addTo defines the flags of a command that starts a server. The argument r says which components the command runs,
// such as a broker or a name server, and only the flags of these components are added.
func (f *serverFlags) addTo(cmd *cobra.Command, r roles) {
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.SetNormalizeFunc(command.RocketMQNames)
	if r.hasData() {
		flags.StringVar(&f.data, "data", command.DefaultData,
			"data `directory`, with a subdirectory for each role: store (broker), namesrv, controller and console")
	} else {
		flags.StringVar(&f.data, "data", command.DefaultData, "data `directory` of the broker in local mode")
	}
	if r.nameServer && r.broker {
		f.dev.addTo(flags)
	}
	if r.broker {
		flags.StringVar(&f.apply, "apply", "", applyUsage)
	}
	flags.StringVar(&f.listen, "listen", "",
		"`HOST` on which all ports listen; 0.0.0.0 makes them reachable from the network (default "+
			"127.0.0.1, or 0.0.0.0 with -c)")
	if r.broker || r.controller {
		flags.StringVar(&f.advertise, "advertise", "",
			"`HOST` that clients connect to, an address or a name (default: the address on which the broker "+
				"listens, or one of this machine)")
	}
	if r.nameServer {
		flags.StringVar(&f.nameServerListen, "nameserver-listen", defaultNameServerListen,
			"`HOST:PORT` on which the name server listens; HOST defaults to --listen; port 0 selects a free port")
	}
	if r.broker {
		flags.StringVar(&f.brokerListen, "broker-listen", defaultBrokerListen,
			"`HOST:PORT` on which the broker listens; old clients also use the port number minus 2")
		flags.StringVar(&f.haListen, "ha-listen", "",
			"`HOST:PORT` on which a master accepts slaves; HOST defaults to that of the broker (default "+
				"port: broker port + 1)")
	}
	if r.canJoin() {
		flags.Var((*command.AddrList)(&f.join), "join",
			"servers of the cluster as `HOST[:PORT],...`; the list may include this server. PORT is that of "+
				"the name server (default 9876). Keep the flag: a server that has lost its disk joins again with "+
				"it. On the first start of a cluster, use the same list on all servers")
	}
	if r.nameServer || r.broker || r.controller {
		flags.StringVar(&f.keyFile, "cluster-key-file", "",
			"`file` with the key that all servers of the cluster share; a server without the key can neither "+
				"join nor copy messages")
		flags.BoolVar(&f.keyOptional, "cluster-key-optional", false,
			"also accept servers without the cluster key; use this while you add a key to a running cluster")
	}
	f.addAuth(flags, r)
	if r.nameServer && r.broker {
		flags.IntVar(&f.groups, "groups", 0,
			"number of broker groups in the cluster (default: the number that the cluster has; a new cluster gets "+
				"one group for each server, or 3 if every server has every group)")
		flags.IntVar(&f.replicas, "replicas", 0,
			"number of replicas of each broker group, if this start creates the cluster; with 0, every server "+
				"has every group (default: 3 for more than three servers, otherwise 0)")
		flags.StringVar(&f.rack, "rack", "",
			"`NAME` shared by servers that can fail together, such as a rack or a zone; the replicas of a "+
				"group are placed in different racks")
		f.mirror.addTo(flags)
	}
	if r.controller {
		flags.StringVar(&f.controllerListen, "controller-listen", defaultControllerListen,
			"`HOST:PORT` on which the controller listens; HOST defaults to --listen")
	}
	if r.broker {
		f.kafka.addTo(flags)
	}
	if r.proxy || r.broker {
		f.grpc.addTo(flags, r)
		flags.StringArrayVar(&f.listeners, "listener", nil, listenerUsage)
	}
	served := "/healthz, /readyz, /metrics and /debug/pprof"
	if r.console {
		served = "the web console, " + served
	}
	flags.StringVar(&f.httpListen, "http-listen", defaultHTTPListen,
		"`HOST:PORT` for "+served+"; an empty value disables the port")
	f.console = r.console
	if r.console && r.broker {
		flags.BoolVar(&f.console, "console", true, "serve the web console")
	}
	if r.console {
		f.addSSO(flags)
	}
	flags.BoolVar(&f.remotePprof, "remote-pprof", false, "allow other machines to use /debug/pprof")
	flags.BoolVar(&f.publicMetrics, "public-metrics", false, "serve /metrics without a login, also with access control")
	if r.broker {
		flags.VarP((*command.AddrList)(&f.nameServers), "nameserver", "n",
			"name servers that the broker registers with, separated by ; or ,"+r.nameServerDefault())
	}
	if (r.console || r.proxy) && !r.broker {
		flags.VarP((*command.AddrList)(&f.nameServers), "nameserver", "n",
			"name servers of the cluster, HOST:PORT separated by ; or , "+
				"(environment: NAMESRV_ADDR; default: "+command.DefaultNameServer+")")
	}
	if r.nameServer || r.broker || r.controller || r.proxy {
		flags.StringVarP(&f.configFile, "config", "c", "", "`file` of settings in RocketMQ's properties format")
		flags.StringArrayVar(&f.set, "set", nil,
			"setting as `KEY=VALUE`, with the keys of the configuration file; can be repeated")
		flags.StringSliceVar(&f.ignored, "ignore-setting", nil,
			"ignore the setting with this `KEY`, even if it asks for a security feature; can be repeated")
		flags.BoolVarP(&f.printConfig, "print-config", "p", false, "print all settings with their sources, and exit")
	} else {
		flags.StringArrayVar(&f.set, "set", nil,
			"setting for TLS as `KEY=VALUE`, such as tls.server.mode=enforcing; can be repeated")
	}
	flags.Var(&f.memory, "memory",
		"`SIZE` of the memory that this process may use, such as 512MiB (default: the smallest of "+
			"GOMEMLIMIT, the container and the machine)")
	flags.StringVar(&f.logLevel, "log-level", "info", "`level`: debug, info, warn or error")
	flags.StringVar(&f.logFormat, "log-format", "text", "`format`: text or json")
	flags.StringVar(&f.logFile, "log-file", "",
		"log to this `file` instead of standard error; a full file is renamed to FILE.1")
	flags.Uint32Var(&f.logFileSize, "log-file-size", 100, "size in `MiB` at which the log file is rotated")
	flags.UintVar(&f.logFiles, "log-files", 10, "`number` of rotated log files to keep")
	if r.hasScript() {
		f.addScriptFlags(flags, r)
	}
}

// canJoin reports whether a process with these roles can join a cluster with --join. A process that joins needs a
// controller of its own. The command "controller" always has one. A process with a name server starts a controller when
// it is given --join.
func (r roles) canJoin() bool { return r.nameServer || r.controller }

// hasData reports whether a process with these roles needs a data directory. Every process needs a data directory,
// except a proxy that runs alone.
func (r roles) hasData() bool { return r != roles{proxy: true} }

// nameServerDefault returns the last part of the help text of --nameserver. That part names the default value, if there
// is one.
func (r roles) nameServerDefault() string {
	if r.nameServer {
		return " (default: the one in this process)"
	}
	return ""
}

// fromEnvironment sets flags from environment variables. A flag that is not on the command line takes the value of the
// variable GODDARD_<FLAG>, if that variable exists.
//
// Variables for flags (GODDARD_DATA for --data) look like variables for settings (GODDARD_BROKER_NAME for brokerName).
// So that the caller can tell them apart, fromEnvironment returns the names of all variables for flags, including those
// that are not set.
func (f *serverFlags) fromEnvironment(flags *pflag.FlagSet, environ []string) (names []string, err error) {
	if f.byEnv != nil { // An earlier call has already set the flags.
		return f.envNames, nil
	}
	f.byEnv = map[string]bool{}
	flags.VisitAll(func(flag *pflag.Flag) {
		if flag.Name == "help" || flag.Name == "set" || flag.Hidden || err != nil {
			return
		}
		name := config.EnvName(flag.Name)
		names = append(names, name)
		i := slices.IndexFunc(environ, func(v string) bool { return strings.HasPrefix(v, name+"=") })
		if i < 0 || flag.Changed {
			return
		}
		if fault := flags.Set(flag.Name, strings.TrimPrefix(environ[i], name+"=")); fault != nil {
			err = fmt.Errorf("%s: %w", name, fault)
		}
		f.byEnv[flag.Name] = true
	})
	f.envNames = names
	return names, err
}

// flagLayer converts flags into the settings that they stand for, such as --advertise into brokerIP1. The flags
// --listen and --set are converted elsewhere, by listenLayer and ParseSetFlags.
//
// If byEnv is true, flagLayer converts only the flags that environment variables have set. If it is false, flagLayer
// converts only the flags on the command line.
func (f *serverFlags) flagLayer(flags *pflag.FlagSet, r roles, byEnv bool) (config.Layer, error) {
	layer := config.Layer{Source: config.FromFlag}
	if byEnv {
		layer.Source = config.FromEnvironment
	}
	given := func(name string) (where string, ok bool) {
		if flags.Lookup(name) == nil || !flags.Changed(name) || f.byEnv[name] != byEnv {
			return "", false
		}
		if byEnv {
			return config.EnvName(name), true
		}
		return "--" + name, true
	}
	// The settings bindAddress and listenPort apply to the broker if the process has one, and otherwise to the name
	// server.
	listen, addr := "broker-listen", f.brokerListen
	if !r.broker {
		listen, addr = "nameserver-listen", f.nameServerListen
	}
	if r.controller {
		// The command "controller" needs none of the settings below, which are for brokers and name servers.
		return layer, nil
	}
	if where, ok := given(listen); ok {
		if err := listenSettings(&layer, where, addr); err != nil {
			return layer, err
		}
	}
	if where, ok := given("advertise"); ok {
		ip, err := netip.ParseAddr(f.advertise)
		if f.advertise == "" || (err == nil && ip.IsUnspecified()) {
			return layer, command.Usagef("%s=%s: want the address or name of one host", where, f.advertise)
		}
		layer.Add(where, "brokerIP1", f.advertise)
	}
	if where, ok := given("ha-listen"); ok && f.haListen != "" {
		host, port, err := splitListen(where, f.haListen)
		if err != nil {
			return layer, err
		}
		layer.Add(where, "haListenPort", port)
		if host != "" {
			layer.Add(where, "haBindAddress", host)
		}
		if ip := net.ParseIP(host); ip != nil && !ip.IsUnspecified() {
			layer.Add(where, "brokerIP2", host)
		}
	}
	if where, ok := given("nameserver"); ok && r.broker {
		layer.Add(where, "namesrvAddr", strings.Join(f.nameServers, ";"))
	}
	return layer, nil
}

// ParseSetFlags returns the settings in the values of --set, which have the form KEY=VALUE.
func ParseSetFlags(values []string) (config.Layer, error) {
	layer := config.Layer{Source: config.FromFlag}
	for _, text := range values {
		key, value, ok := strings.Cut(text, "=")
		if !ok || strings.TrimSpace(key) == "" || hasSecretValue(key) {
			return layer, command.Usagef("--set %s: want KEY=VALUE", config.ShownText(text))
		}
		layer.Add("--set", strings.TrimSpace(key), value)
	}
	return layer, nil
}

// listenLayer converts the flag --listen into the setting bindAddress. The result is empty if the flag is not set.
// Flags for a single port, such as --broker-listen, override this setting.
func (f *serverFlags) listenLayer(flags *pflag.FlagSet) (config.Layer, error) {
	layer := config.Layer{Source: config.FromFlag}
	where := "--listen"
	if f.byEnv["listen"] {
		layer.Source = config.FromEnvironment
		where = config.EnvName("listen")
	}
	if !flags.Changed("listen") {
		return layer, nil
	}
	host := strings.TrimSuffix(strings.TrimPrefix(f.listen, "["), "]")
	if _, err := netip.ParseAddr(host); err != nil && (host == "" || strings.ContainsAny(host, ":;,/ ")) {
		return layer, command.Usagef("%s=%s: want one address or host name without a port, "+
			"or 0.0.0.0 for all addresses of this machine", where, f.listen)
	}
	f.listen = host
	layer.Add(where, "bindAddress", host)
	return layer, nil
}

// defaultHost returns the host that the ports listen on if no setting names a host. It is normally 127.0.0.1, because
// access control is off by default, so anyone who can reach a port has all rights.
//
// defaultHost returns 0.0.0.0 (all addresses) in two cases:
//   - The server is started like a RocketMQ server: with a configuration file, or under a script name such as mqbroker.
//   - The server joins a cluster on other machines.
func (f *serverFlags) defaultHost() string {
	joinsOtherMachine := slices.ContainsFunc(f.join, func(addr string) bool {
		host, _, err := net.SplitHostPort(addr)
		return err == nil && !isLocal(host)
	})
	if f.asScript || f.configFile != "" || f.grpc.file != "" || joinsOtherMachine {
		return "0.0.0.0"
	}
	return "127.0.0.1"
}

// listenSettings splits addr, a HOST:PORT, into the settings bindAddress and listenPort, and adds them to the layer. An
// empty host adds no bindAddress. origin is the name of the flag or environment variable that addr came from.
func listenSettings(layer *config.Layer, origin, addr string) error {
	host, port, err := splitListen(origin, addr)
	if err != nil {
		return err
	}
	if host != "" {
		layer.Add(origin, "bindAddress", host)
	}
	layer.Add(origin, "listenPort", port)
	return nil
}

// splitListen splits HOST:PORT. The host may be empty.
func splitListen(where, addr string) (host, port string, err error) {
	host, port, err = net.SplitHostPort(addr)
	if err != nil {
		return "", "", command.Usagef("%s=%s: want HOST:PORT", where, addr)
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65535 {
		return "", "", command.Usagef("%s=%s: want HOST:PORT with a port from 0 to 65535", where, addr)
	}
	return host, port, nil
}
