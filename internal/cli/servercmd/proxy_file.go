// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/node"
)

// WithProxyOptions replaces RocketMQ's options of two letters by long flags. Without --enable-proxy, a broker reads -pc as -p -c.
func WithProxyOptions(args []string) []string {
	if len(args) == 0 || args[0] != "proxy" && (args[0] != "broker" || !slices.Contains(args, "--enable-proxy")) {
		return args
	}
	long := map[string]string{"-pc": "--proxy-config", "-pm": "--proxy-mode", "-bc": "--config"}
	args = slices.Clone(args)
	for i, arg := range args {
		if option, _, _ := strings.Cut(arg, "="); long[option] != "" {
			args[i] = long[option] + arg[len(option):]
		}
	}
	return args
}

// proxyFile is the content of rmq-proxy.json.
type proxyFile struct {
	config.Layer // with Goddard's keys, and without the following ones
	name         string
	mode         string // proxyMode
	brokerFile   string // brokerConfigPath
	nameServers  string // namesrvAddr
	listenPort   string // remotingListenPort
	accessHost   string // remotingAccessAddr
}

// proxyKeys has the keys of rmq-proxy.json that have another name in Goddard, or since RocketMQ 5.1.
var proxyKeys = map[string]string{
	"maxMessageSize": "grpcMaxBodySize", "grpcTlsTestModeEnable": "tlsTestModeEnable", "grpcTlsCertPath": "tlsCertPath", "grpcTlsKeyPath": "tlsKeyPath",
}

func readProxyFile(name string) (proxyFile, error) {
	layer, err := config.JSONFile(name)
	p := proxyFile{Source: config.FromFile, Warnings: layer.Warnings, name: name}
	for _, set := range layer.Settings {
		switch value := strings.TrimSpace(set.Value); set.Key {
		case "proxyMode":
			p.mode = value
		case "brokerConfigPath":
			p.brokerFile = value
		case "remotingListenPort":
			p.listenPort = value
		case "remotingAccessAddr":
			p.accessHost = value
		case "namesrvAddr":
			p.nameServers = strings.Join(command.SplitAddrs(value), ";")
		default:
			p.Add(name, cmp.Or(proxyKeys[set.Key], set.Key), set.Value)
		}
	}
	return p, err
}

func (p *proxyFile) noEffect(key, why string) {
	p.Warnings = append(p.Warnings, fmt.Sprintf("%s: %s has no effect: %s", p.name, key, why))
}

// shareWithBroker prepares the settings for a process with a broker. Keys that the broker has too, such as messageDelayLevel, mean
// something else to it.
func (p *proxyFile) shareWithBroker(hasNameServer bool) {
	broker := node.Defaults(false, true).Broker
	p.Settings = slices.DeleteFunc(p.Settings, func(set config.Setting) bool {
		_, shared := config.Get(broker, set.Key)
		if shared = shared && !config.AsksForProtection(set.KV); shared {
			p.noEffect(set.Key, "the process has a broker, which takes this setting from its own file")
		}
		return shared
	})
	if p.nameServers != "" && hasNameServer {
		p.noEffect("namesrvAddr", "the endpoint uses the name servers of its broker")
	} else if p.nameServers != "" {
		p.Add(p.name, "namesrvAddr", p.nameServers)
	}
}

// protection returns the settings that ask for protection. They override the broker's file, which overrides the others: so neither
// file turns off what the other one asks for.
func (p *proxyFile) protection() config.Layer {
	asked := slices.DeleteFunc(slices.Clone(p.Settings), func(set config.Setting) bool { return !config.AsksForProtection(set.KV) })
	return config.Layer{Source: config.FromFile, Settings: asked}
}

// proxyHome returns the directory of RocketMQ's distribution that the environment names, or "".
func proxyHome(environ []string) string {
	return cmp.Or(variable(environ, "RMQ_PROXY_HOME"), variable(environ, "ROCKETMQ_HOME"))
}

// fileInHome returns the path of a file in the directory conf of proxyHome, or "" if there is no such file.
func fileInHome(environ []string, name string) string {
	if home := proxyHome(environ); home != "" && command.Exists(filepath.Join(home, "conf", name)) {
		return filepath.Join(home, "conf", name)
	}
	return ""
}

// loadProxyFile reads rmq-proxy.json, and returns the roles of the process: in local mode, a broker and the endpoint run together.
func (f *serverFlags) loadProxyFile(r roles, environ []string) (_ roles, p proxyFile, err error) {
	g := &f.grpc
	if !r.proxy && !g.enabled {
		if g.file != "" {
			err = command.Usagef("--proxy-config needs --enable-proxy")
		}
		return r, p, err
	}
	usual := fileInHome(environ, "rmq-proxy.json")
	if g.enabled || g.mode != "" {
		g.file = cmp.Or(g.file, usual)
	}
	if g.file != "" {
		if p, err = readProxyFile(g.file); err != nil {
			return r, p, err
		}
	} else if usual != "" && !r.broker {
		p.Warnings = append(p.Warnings, usual+" is not read: name it with -pc")
	}
	switch mode := cmp.Or(g.mode, p.mode); {
	case mode == "":
	case strings.EqualFold(mode, "local"):
		r.broker = true
	case !strings.EqualFold(mode, "cluster"):
		return r, p, fmt.Errorf("proxyMode is %.32q: want local or cluster", mode)
	case r.broker:
		p.noEffect("proxyMode", "this command starts a broker, and its endpoint serves the whole cluster")
	}
	if r.proxy = true; r.broker {
		p.shareWithBroker(r.nameServer)
	} else if f.configFile != "" && !f.byEnv["config"] {
		return r, p, command.Usagef("-c and -bc name the file of a broker, which runs only with -pm local; -pc names rmq-proxy.json")
	} else {
		f.configFile = "" // the variable is for a server on the same machine
	}
	if r.broker && !r.nameServer {
		f.configFile = cmp.Or(f.configFile, p.brokerFile, fileInHome(environ, "broker.conf"))
	}
	if p.brokerFile != "" && p.brokerFile != f.configFile {
		p.noEffect("brokerConfigPath", "it is used only in local mode, without -c")
	}
	return r, p, nil
}

// unusedAccess returns warnings for the settings of access control in the file that have no effect.
func (p *proxyFile) unusedAccess(cfg *node.Config) (warnings []string) {
	ofBroker := []string{"initAuthenticationUser", "authenticationMetadataProvider"}
	ofGuard := []string{"initAuthenticationUser", "innerClientAuthenticationCredentials", "authenticationWhitelist", "authorizationWhitelist", "migrateAuthFromV1Enabled"}
	for _, set := range p.Settings {
		switch {
		case cfg.Broker == nil && slices.Contains(ofBroker, set.Key):
			warnings = append(warnings, p.name+": "+set.Key+" has no effect: the endpoint copies the users of the brokers")
		case cfg.Access == nil && slices.Contains(ofGuard, set.Key):
			warnings = append(warnings, p.name+": "+set.Key+" has no effect: access control is off")
		}
	}
	return warnings
}
