// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"strings"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Settings holds the settings of one server.
type Settings struct {
	Server string // broker name and address, or the address of a name server
	Addr   string
	Values map[string]string
	// Origins says where values come from. Brokers of Goddard report it for the settings of the data that do not have
	// their built-in defaults.
	Origins map[string]string
}

// Values of Settings.Origins.
const (
	OriginSet       = "set"
	OriginInherited = "inherited"
)

// SettingsServer is a server with settings, for each.
type SettingsServer struct {
	Name, Addr  string
	Group       string // of a broker
	Get, Update int32  // request codes
	Stopped     bool   // it is known to the controllers, but does not run
}

func (s SettingsServer) String() string { return s.Name }

// NodeSettings returns a broker as a SettingsServer.
func NodeSettings(n Node) SettingsServer {
	return SettingsServer{Name: n.String(), Addr: n.Addr, Group: n.Name, Get: protocol.GetBrokerConfig, Update: protocol.UpdateBrokerConfig}
}

// NameServersWithSettings returns each name server as a SettingsServer.
func (a *Conn) NameServersWithSettings(ctx context.Context) ([]SettingsServer, error) {
	addrs, err := a.servers.All(ctx)
	if err != nil {
		return nil, err
	}
	var servers []SettingsServer
	for _, addr := range addrs {
		servers = append(servers, SettingsServer{Name: "name server " + addr, Addr: addr, Get: protocol.GetNameServerConfig, Update: protocol.UpdateNameServerConfig})
	}
	return servers, nil
}

// BrokerSettings returns the settings of all nodes of a target. If some did not respond, the result contains the others.
func (a *Conn) BrokerSettings(ctx context.Context, t Target) ([]Settings, error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	var servers []SettingsServer
	for _, n := range nodes {
		servers = append(servers, NodeSettings(n))
	}
	return a.readSettings(ctx, servers)
}

// NameServerSettings returns the settings of all name servers. If some did not respond, the result contains the others.
func (a *Conn) NameServerSettings(ctx context.Context) ([]Settings, error) {
	servers, err := a.NameServersWithSettings(ctx)
	if err != nil {
		return nil, err
	}
	return a.readSettings(ctx, servers)
}

func (a *Conn) readSettings(ctx context.Context, servers []SettingsServer) ([]Settings, error) {
	results, err := Each("ask for the settings", servers, func(s SettingsServer) (Settings, error) { return a.settingsAt(ctx, s) })
	var all []Settings
	for _, settings := range results {
		if settings.Values != nil {
			all = append(all, settings)
		}
	}
	return all, err
}

// SettingsAt returns the settings of one server.
func (a *Conn) SettingsAt(ctx context.Context, s SettingsServer) (map[string]string, error) {
	settings, err := a.settingsAt(ctx, s)
	return settings.Values, err
}

func (a *Conn) settingsAt(ctx context.Context, s SettingsServer) (Settings, error) {
	req := &remoting.Command{Code: s.Get}
	if s.Get == protocol.GetBrokerConfig {
		req.Fields.Add(protocol.SettingOriginsField, "true")
	}
	resp, err := a.Ask(ctx, s.Addr, req)
	if err != nil {
		return Settings{}, err
	}
	values := map[string]string{} // servers write values without escapes
	for line := range strings.Lines(string(resp.Body)) {
		if key, value, ok := strings.Cut(strings.TrimRight(line, "\r\n"), "="); ok {
			values[key] = value
		}
	}
	origins := map[string]string{}
	for field, origin := range map[string]string{
		protocol.OwnSettingsField:       OriginSet,
		protocol.InheritedSettingsField: OriginInherited,
	} {
		for key := range strings.FieldsSeq(resp.Fields.Text(field)) {
			origins[key] = origin
		}
	}
	return Settings{Server: s.Name, Addr: s.Addr, Values: values, Origins: origins}, nil
}
