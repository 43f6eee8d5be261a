// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
)

// roles selects the parts of a server that a command starts in its process.
type roles struct {
	nameServer, broker, controller, console, proxy bool
}

// settings holds the settings of a server process, merged from all sources.
type settings struct {
	node      node.Config
	extras    extras
	proxyFile proxyFile
	java      config.JavaOptions
	// targets lists the configuration structs into which the settings are loaded: first those of the broker and the
	// name server, then others, such as those for TLS and access control.
	targets  []config.Target
	loaded   *config.Loaded
	warnings []string
	data     string // data is the absolute path of the data directory.
	dev      devFlag

	// firstKey is true if the server must create the first administrator and that user's secret key, unless an
	// administrator exists already. The flag --auth turns this on.
	firstKey bool
	// accessFault is the reason why access control cannot be enforced, or nil.
	//
	// serverFlags.load stores this error here instead of returning it, because load runs both at the start and when a
	// running server reloads its settings. Only the start must fail because of the error.
	accessFault error
	// declined lists the accessSwitches that the operator has set to false.
	declined []string

	// bootLines is true if the startup banner must end with the "boot success" lines that RocketMQ's servers print.
	bootLines bool
	// findsAddress is true if the server must choose the address that it advertises to clients, because the user has
	// configured none.
	findsAddress bool
}

// load merges the settings from these sources, where a later source overrides an earlier one: the defaults, the
// configuration file, the changes made at run time, the environment and the flags.
//
// A server may run several brokers, one for each broker group. To load the settings of an additional broker, pass those
// that differ from the first broker's, such as the port, as overrides. They override all other sources.
func (f *serverFlags) load(
	flags *pflag.FlagSet, r roles, environ []string, overrides ...config.KV,
) (s *settings, err error) {
	f.loading.Lock()
	defer f.loading.Unlock()
	flagNames, err := f.fromEnvironment(flags, environ)
	if err != nil {
		return nil, err
	}
	r, proxyFile, err := f.loadProxyFile(r, environ)
	if err != nil {
		return nil, err
	}
	s = &settings{node: node.Defaults(r.nameServer, r.broker), proxyFile: proxyFile}
	s.node.Env = f.env
	s.node.LoadFurther = func(overrides []config.KV) (node.Config, error) {
		further, err := f.load(flags, r, environ, overrides...)
		if err != nil {
			return node.Config{}, err
		}
		return further.node, nil
	}
	if !r.hasData() {
		if err := cmp.Or(f.loadProxy(s, flags, environ), f.setListeners(s)); err != nil {
			return s, err
		}
		s.setDrainTime()
		return s, nil
	}
	if err := f.chooseDevData(flags, r); err != nil {
		return nil, err
	}
	if f.data == "" {
		return nil, command.Usagef("--data is empty: want a directory")
	}
	if s.data, err = filepath.Abs(f.data); err != nil {
		return nil, fmt.Errorf("--data %s: %w", f.data, err)
	}
	if r.console && f.console {
		s.node.Console = &node.ConsoleConfig{Dir: filepath.Join(s.data, "console")}
	}
	if r.console {
		if err := f.setSSO(s, flags, environ); err != nil {
			return nil, err
		}
	}
	if r.console && !r.broker {
		s.node.AuditDir = s.node.Console.Dir
		// This process runs only the console. A broker may run in a separate process, with the same data directory. The
		// console gets its own metadata directory, so that the two processes do not write the same files.
		s.node.MetadataDir = filepath.Join(s.data, "console", "metadata")
		return s, f.loadConsole(s, flags, environ)
	}
	if err := f.loadServer(s, flags, r, environ, flagNames, overrides); err != nil {
		return nil, err
	}
	return s, nil
}

// loadServer fills s with the settings of a process that runs a name server, a broker or a controller.
func (f *serverFlags) loadServer(
	s *settings, flags *pflag.FlagSet, r roles, environ, flagNames []string, overrides []config.KV,
) error {
	if err := f.checkJoin(r); err != nil {
		return err
	}
	f.setRoleDefaults(s, r)
	below, above, err := f.layers(s, flags, r, environ, flagNames, overrides)
	if err != nil {
		return err
	}
	if err := f.setHTTP(s, flags); err != nil {
		return err
	}
	s.node.RemotePprof = f.remotePprof
	s.node.PublicMetrics = f.publicMetrics
	s.node.ClusterKey = clusterkey.Config{File: f.keyFile, Optional: f.keyOptional}
	if err := f.applyLayers(s, flags, below, above); err != nil {
		return err
	}
	if err := f.completeNode(s, flags, r, environ); err != nil {
		return err
	}
	s.node.Alone = s.node.Broker != nil && s.node.NameServer != nil && s.standsAlone()
	s.warnOfCombinations(r)
	return f.dev.complete(s)
}

// setRoleDefaults sets the defaults that depend on flags. It also fills s.targets, the list of configuration structs
// into which the settings are loaded later.
func (f *serverFlags) setRoleDefaults(s *settings, r roles) {
	if s.node.NameServer != nil {
		s.node.NameServer.Listen.Bind = f.defaultHost()
	}
	s.node.ControllerDir = filepath.Join(s.data, "controller")
	if s.node.Broker != nil {
		s.node.Broker.Identity.Bind = f.defaultHost()
		s.node.Broker.Replication.Controller = f.inCluster(s, r)
	}
	s.targets = append(s.node.Targets(), s.extras.targets(r)...)
}

// layers returns the sources of settings in two lists, to be passed to applyLayers. The lists are named for their
// priority, compared with the changes that admin requests have made at run time:
//   - "below" has a lower priority. It includes the configuration file.
//   - "above" has a higher priority. It holds the environment, the flags and finally the argument "overrides" (see
//     load).
//
// The changes made at run time are in neither list.
func (f *serverFlags) layers(
	s *settings, flags *pflag.FlagSet, r roles, environ, flagNames []string, overrides []config.KV,
) (below, above []config.Layer, err error) {
	below, err = f.layersBelow(s, r, environ)
	if err != nil {
		return nil, nil, err
	}
	above, err = f.layersAbove(s, flags, r, environ, flagNames)
	if err != nil {
		return nil, nil, err
	}
	below = f.prepared(s, below)
	above = f.prepared(s, above)
	if len(overrides) > 0 {
		layer := config.Layer{Source: config.FromDefault, Only: s.node.Broker}
		for _, kv := range overrides {
			layer.Add("", kv.Key, kv.Value)
		}
		above = append(above, layer)
	}
	return below, above, nil
}

// applyLayers loads the settings into s.targets. From the lowest priority to the highest, the sources are:
//  1. the configuration file, and the other sources in the parameter "below"
//  2. the changes that admin requests have made at run time
//  3. the environment, the flags, and the other sources in the parameter "above"
func (f *serverFlags) applyLayers(s *settings, flags *pflag.FlagSet, below, above []config.Layer) (err error) {
	if s.loaded, err = config.Load(s.targets, append(below, above...)...); err != nil {
		return err
	}
	if err := f.controllerOfFile(s, flags); err != nil {
		return err
	}
	// Apply the changes that admin requests have saved in a file. They could not be loaded with the other sources,
	// because the path of the file is itself a setting. Then apply the environment and the flags again, so that they
	// override these changes.
	kept, err := s.node.Kept()
	if err != nil {
		return err
	}
	return s.loaded.Lay(slices.Concat(s.storedName(), kept, above)...)
}

// storedName returns the default of brokerName for a store that a broker has used under another name than the host's.
func (s *settings) storedName() []config.Layer {
	b := s.node.Broker
	if b == nil || s.isGiven("brokerName") {
		return nil
	}
	name := s.node.NameOfData()
	if name == b.Identity.Name {
		return nil
	}
	layer := config.Layer{Source: config.FromDefault, Only: b}
	layer.Add("recorded with the data", "brokerName", name)
	return []config.Layer{layer}
}

// completeNode sets the parts of the configuration that depend on the loaded settings: paths, TLS, cluster, mirror,
// gRPC, listeners and access control.
func (f *serverFlags) completeNode(s *settings, flags *pflag.FlagSet, r roles, environ []string) (err error) {
	if s.node.Broker != nil {
		s.completeBroker()
	}
	s.node.Exporter = s.exporterAddr(f)
	s.node.AuditDir = s.auditDir()
	s.node.EventsFile = s.eventsFile()
	s.node.ActivityDir = activityDir(s.node.EventsFile)
	s.node.JudgeEvery = node.JudgeInterval
	if err := f.completeTLS(s); err != nil {
		return err
	}
	s.node.Remote.Credentials = command.CredentialsInEnvironment()
	s.warnings = slices.Concat(s.warnings, s.loaded.Warnings, s.loaded.Unused())
	if err := f.setCluster(s, flags, r); err != nil {
		return err
	}
	if s.node.Mirror, err = f.mirror.config(s.node.Cluster, environ); err != nil {
		return err
	}
	if r.proxy {
		if err := f.addProxy(s, flags, environ); err != nil {
			return err
		}
	} else if flags.Changed("grpc-listen") || flags.Changed("grpc-cert-file") {
		s.warnings = append(s.warnings, "the flags for gRPC have no effect without --enable-proxy")
	}
	if err := f.addKafka(s); err != nil {
		return err
	}
	if err := f.setListeners(s); err != nil {
		return err
	}
	s.setDrainTime()
	f.setServerAccess(s, environ)
	return nil
}

// completeBroker sets the parts of the broker's configuration that depend on the loaded settings. It also records which
// settings the operator has set for this server, so that values from elsewhere do not replace them.
func (s *settings) completeBroker() {
	b := s.node.Broker
	// The setting metricsExporterType is loaded into two structs. Use the broker's value in both, because only that one
	// includes the changes made at run time.
	s.extras.exporter.Type = b.Metrics.Exporter
	for _, kv := range config.List(b) {
		source, _ := s.loaded.Source(config.Target{Config: b}, kv.Key)
		switch source {
		case config.FromFlag, config.FromEnvironment:
			// Cluster-wide values do not override the settings in Pinned.
			s.node.Pinned = append(s.node.Pinned, kv.Key)
		case config.FromFile, config.FromJavaOptions:
			// A slave does not take its master's values for the settings in InFile.
			s.node.InFile = append(s.node.InFile, kv.Key)
		}
	}
	source, _ := s.loaded.Source(config.Target{Config: b}, "mappedHost")
	if source == config.FromRequest && slices.Contains(s.node.Pinned, "brokerIP1") {
		// An admin request has set mappedHost, which would replace brokerIP1 as the address that clients get. But
		// brokerIP1 comes from a flag or the environment, and those have priority over admin requests. So ignore
		// mappedHost.
		b.Identity.MappedHost = ""
	}
	s.node.MetadataDir = filepath.Join(s.data, "metadata")
	if b.Store.Root != filepath.Join(s.data, "store") {
		// Several brokers may share one --data directory, each with its own storePathRootDir. Each of them needs its
		// own metadata (topics, groups, settings and users), so keep the metadata inside the store.
		s.node.MetadataDir = filepath.Join(b.Store.Root, "metadata")
	}
}

// warnOfCombinations adds warnings for combinations of settings that are valid, but probably not intended.
func (s *settings) warnOfCombinations(r roles) {
	s.warnings = append(s.warnings, s.proxyFile.unusedAccess(&s.node)...)
	if r.nameServer && r.broker && isLocal(s.node.NameServer.Listen.Bind) && !isLocal(s.node.Broker.Identity.Bind) {
		s.warnings = append(s.warnings, "clients on other machines reach the broker but not the name server, "+
			"which listens on "+s.node.NameServer.Listen.Bind+"; --listen opens both")
	}
}

// auditDir returns the directory of the audit log. Processes with different roles, such as a broker and a name server,
// may share a data directory. So each role has its own directory for the audit log.
func (s *settings) auditDir() string {
	switch {
	case s.node.Console != nil:
		// A process with a console uses the console's directory, whatever other roles it has. Do not change this:
		// existing installations already have their audit log there.
		return s.node.Console.Dir
	case s.node.Broker != nil:
		return filepath.Join(filepath.Dir(s.node.MetadataDir), "audit")
	case s.node.NameServer != nil:
		return filepath.Join(s.data, "audit", "namesrv")
	}
	return filepath.Join(s.data, "audit", "controller")
}

// eventsFile returns the file in which a process stores its history of notable events, which the console lists. Each
// role (broker, name server or controller) has a different file, because processes with different roles may share a
// data directory.
func (s *settings) eventsFile() string {
	switch {
	case s.node.Broker != nil:
		return filepath.Join(filepath.Dir(s.node.MetadataDir), "events", "server.json")
	case s.node.NameServer != nil:
		return filepath.Join(s.data, "events", "namesrv.json")
	}
	return filepath.Join(s.data, "events", "controller.json")
}

// activityDir returns the directory with the activity of users. Like the file of events, it is named after the role.
func activityDir(eventsFile string) string {
	role := strings.TrimSuffix(filepath.Base(eventsFile), ".json")
	return filepath.Join(filepath.Dir(filepath.Dir(eventsFile)), "activity", role)
}

// loadConsole completes the settings of a process that runs only the console.
func (f *serverFlags) loadConsole(s *settings, flags *pflag.FlagSet, environ []string) (err error) {
	s.targets = []config.Target{s.tlsTarget()}
	s.node.Console.NameServers, err = f.loadWithoutSettings(s, flags, environ)
	if err != nil {
		return err
	}
	if s.node.HTTP == "" {
		return command.Usagef("--http-listen is empty: the console needs a port")
	}
	return nil
}

// layersBelow returns the sources of settings that have a lower priority than the changes that admin requests make at
// run time. The configuration file is one of these sources.
func (f *serverFlags) layersBelow(s *settings, r roles, environ []string) ([]config.Layer, error) {
	restored, err := restoredLayer(s)
	if err != nil {
		return nil, err
	}
	s.java = f.readJavaOptions(environ, s.targets)
	layers := []config.Layer{
		s.node.Layout(s.data),
		f.dev.layer(),
		restored,
		nameServersOf(environ, s.java, r),
		s.java.BelowFiles,
		s.proxyFile.Layer,
	}
	if f.configFile != "" {
		file, err := config.File(f.configFile)
		if err != nil {
			return nil, err
		}
		layers = append(layers, file, s.proxyFile.protection())
	}
	return append(layers, s.java.AboveFiles), nil
}

// layersAbove returns the sources of settings that have a higher priority than the changes made at run time: the
// environment and the flags.
func (f *serverFlags) layersAbove(
	s *settings, flags *pflag.FlagSet, r roles, environ, flagNames []string,
) ([]config.Layer, error) {
	listen, err := f.listenLayer(flags)
	if err != nil {
		return nil, err
	}
	// For the command "controller", --listen does not become the setting bindAddress. The controller takes its address
	// from --controller-listen.
	if r.controller {
		listen.Settings = nil
	}
	notSettings := slices.Concat(flagNames, command.TLSVariables, []string{
		command.ContextVariable, command.AccessKeyVariable, command.SecretKeyVariable, mirrorSecretVariable,
		command.AllStopWaitVariable,
	})
	env, warnings := config.Environment(environ, s.targets, notSettings)
	s.warnings = append(s.warnings, warnings...)
	namedByEnv, err := f.flagLayer(flags, r, true)
	if err != nil {
		return nil, err
	}
	set, err := ParseSetFlags(f.set)
	if err != nil {
		return nil, err
	}
	named, err := f.flagLayer(flags, r, false)
	if err != nil {
		return nil, err
	}
	layers := []config.Layer{listen, env, namedByEnv, set, named}
	if r.nameServer && r.broker {
		// The name server and the broker run in one process, and cannot share a port. So the settings bindAddress and
		// listenPort apply only to the broker, and the name server uses the address in --nameserver-listen. If that
		// address has no host, as in ":9876", the host comes from --listen.
		listen.Only = s.node.NameServer
		nameServer := config.Layer{Source: config.FromDefault, Only: s.node.NameServer}
		if flags.Changed("nameserver-listen") {
			nameServer.Source = config.FromFlag
		}
		if err := listenSettings(&nameServer, "--nameserver-listen", f.nameServerListen); err != nil {
			return nil, err
		}
		layers = append(layers, listen, nameServer)
	}
	return layers, nil
}

// setHTTP sets the address of the HTTP port, which serves the console, the health checks and the metrics. A server that
// runs in place of a RocketMQ script, such as mqbroker, opens this port only if the user asks for it.
func (f *serverFlags) setHTTP(s *settings, flags *pflag.FlagSet) error {
	// The user can ask for the port with --http-listen. Asking for the web console counts too, because the console is
	// served on that port.
	askedForConsole := s.node.Console != nil && (s.node.Broker == nil || flags.Changed("console"))
	asked := flags.Changed("http-listen") || askedForConsole
	if f.httpListen == "" || (f.asScript && !asked) {
		return nil
	}
	host, port, err := splitListen("--http-listen", f.httpListen)
	s.node.HTTP = net.JoinHostPort(cmp.Or(host, f.listen, f.defaultHost()), port)
	// Other programs often use the default port, 8080. So a port in use makes the start fail only if the user has asked
	// for the port. Otherwise the server starts without HTTP.
	s.node.HTTPOptional = !asked
	return err
}

// nameServersOf returns the setting namesrvAddr, taken from the Java property rocketmq.namesrv.addr or from the
// environment variable NAMESRV_ADDR. If both are set, the Java property wins. As in RocketMQ, the configuration file
// overrides both.
func nameServersOf(environ []string, java config.JavaOptions, r roles) config.Layer {
	const name = "NAMESRV_ADDR"
	layer := config.Layer{Source: config.FromEnvironment}
	i := slices.IndexFunc(environ, func(v string) bool { return strings.HasPrefix(v, name+"=") })
	// A broker with a name server in the same process ignores both the variable and the Java property. The user may
	// have set them to point client commands at another cluster, and the broker must not register there by accident.
	if i >= 0 && r.broker && !r.nameServer {
		addrs := command.SplitAddrs(strings.TrimPrefix(environ[i], name+"="))
		layer.Add(name, "namesrvAddr", strings.Join(addrs, ";"))
	}
	if p := java.NameServers; p.Value != "" && r.broker && !r.nameServer {
		layer.Add(p.Where, "namesrvAddr", p.Value)
	}
	return layer
}

// checkReach returns an error if the user has configured a name server on another machine, but has left the broker on
// its default address, 127.0.0.1. The name server would pass that address to clients, and they would connect to their
// own machine instead of the broker.
func (s *settings) checkReach() error {
	b := s.node.Broker
	if b == nil || b.Identity.IP != "" || !isLocal(b.Identity.Bind) {
		return nil
	}
	target := config.Target{Config: b}
	if _, chosen := s.loaded.Source(target, "bindAddress"); chosen != "" {
		return nil
	}
	source, where := s.loaded.Source(target, "namesrvAddr")
	// An admin request may have set namesrvAddr in an earlier run. The broker accepted and saved the value then, so it
	// must be able to start with it, even if the name server is on another machine.
	if source == config.FromRequest {
		return nil
	}
	for _, addr := range b.Names.Addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil && !isLocal(host) {
			return fmt.Errorf("%s=%s: this name server would send clients to 127.0.0.1, "+
				"where the broker listens by default; --listen 0.0.0.0 opens the broker to the network, "+
				"--listen 127.0.0.1 starts it for clients on this machine alone", where, addr)
		}
	}
	return nil
}

// standsAlone reports whether the broker uses no other name servers or controllers than those of its process. Otherwise
// it is added to servers that may have run for a long time.
func (s *settings) standsAlone() bool {
	b := s.node.Broker
	ownPort := strconv.Itoa(int(s.node.NameServer.Listen.Port))
	return !b.Replication.Controller && !slices.ContainsFunc(b.Names.Addrs, func(addr string) bool {
		host, port, _ := net.SplitHostPort(addr)
		return port != ownPort || (!isLocal(host) && host != b.Identity.IP) || isOtherLoopback(host, s.node.NameServer.Listen.Bind)
	})
}

// isOtherLoopback reports whether a host is a loopback address at which a server that is bound to bind does not listen.
func isOtherLoopback(host, bind string) bool {
	to, _ := netip.ParseAddr(host)
	own, err := netip.ParseAddr(bind)
	return to.IsLoopback() && err == nil && !own.IsUnspecified() && own.Unmap() != to.Unmap()
}

// isGiven reports whether a setting of the broker has a value from any source.
func (s *settings) isGiven(key string) bool {
	_, where := s.loaded.Source(config.Target{Config: s.node.Broker}, key)
	return where != ""
}

// isLocal reports whether a host is a loopback address or "localhost".
func isLocal(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && ip.Unmap().IsLoopback())
}
