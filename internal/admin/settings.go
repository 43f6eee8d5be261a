// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Settings holds the settings of one server.
type Settings struct {
	Server string // broker name and address, or the address of a name server
	Addr   string
	Values map[string]string
}

// settingsServer is a server with settings, for each.
type settingsServer struct {
	name, addr  string
	group       string // of a broker
	get, update int32  // request codes
	stopped     bool   // it is known to the controllers, but does not run
}

func (s settingsServer) String() string { return s.name }

func nodeSettings(n Node) settingsServer {
	return settingsServer{name: n.String(), addr: n.Addr, group: n.Name, get: protocol.GetBrokerConfig, update: protocol.UpdateBrokerConfig}
}

func (a *Admin) nameServerSettings(ctx context.Context) ([]settingsServer, error) {
	addrs, err := a.servers.All(ctx)
	if err != nil {
		return nil, err
	}
	var servers []settingsServer
	for _, addr := range addrs {
		servers = append(servers, settingsServer{name: "name server " + addr, addr: addr, get: protocol.GetNameServerConfig, update: protocol.UpdateNameServerConfig})
	}
	return servers, nil
}

// BrokerSettings returns the settings of all nodes of a target. If some did not respond, the result contains the others.
func (a *Admin) BrokerSettings(ctx context.Context, t Target) ([]Settings, error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	var servers []settingsServer
	for _, n := range nodes {
		servers = append(servers, nodeSettings(n))
	}
	return a.readSettings(ctx, servers)
}

// NameServerSettings returns the settings of all name servers. If some did not respond, the result contains the others.
func (a *Admin) NameServerSettings(ctx context.Context) ([]Settings, error) {
	servers, err := a.nameServerSettings(ctx)
	if err != nil {
		return nil, err
	}
	return a.readSettings(ctx, servers)
}

func (a *Admin) readSettings(ctx context.Context, servers []settingsServer) ([]Settings, error) {
	results, err := each("ask for the settings", servers, func(s settingsServer) (map[string]string, error) { return a.settingsAt(ctx, s) })
	var all []Settings
	for i, values := range results {
		if values != nil {
			all = append(all, Settings{servers[i].name, servers[i].addr, values})
		}
	}
	return all, err
}

func (a *Admin) settingsAt(ctx context.Context, s settingsServer) (map[string]string, error) {
	resp, err := a.ask(ctx, s.addr, &remoting.Command{Code: s.get})
	if err != nil {
		return nil, err
	}
	values := map[string]string{} // servers write values without escapes
	for line := range strings.Lines(string(resp.Body)) {
		if key, value, ok := strings.Cut(strings.TrimRight(line, "\r\n"), "="); ok {
			values[key] = value
		}
	}
	return values, nil
}

// ErrNoSetting is wrapped by the error about a setting that a server does not have.
var ErrNoSetting = errors.New("the setting does not exist")

// SettingsChange is the result of a change at one server.
type SettingsChange struct {
	Server  string // as in Settings
	Addr    string
	Old     map[string]string // the changed settings before
	Restart bool              // the change takes effect after a restart of the server
}

// SetBrokerSettings changes settings at all masters of a target, and also at its slaves if slaves is set. A setting that a server
// does not have, or an invalid value, is an error. So is a master that does not run, and such a slave if the cluster has controllers: others are not known.
// With slaves and shared metadata, the controllers decide the change, and brokers that do not run get it later.
func (a *Admin) SetBrokerSettings(ctx context.Context, t Target, slaves bool, values map[string]string) ([]SettingsChange, error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	var servers []settingsServer
	for _, n := range nodes {
		if n.ID == protocol.MasterID || slaves || n.Addr == t.Broker {
			servers = append(servers, nodeSettings(n))
		}
	}
	if slices.ContainsFunc(nodes, func(n Node) bool { return n.Addr == t.Broker }) {
		return a.changeSettings(ctx, servers, values, nil)
	}
	var others []settingsServer
	var othersErr error
	for _, slave := range WithoutMaster(nodes) {
		others = append(others, settingsServer{name: slave.Name, group: slave.Name}) // the master, which has no address
	}
	if slaves {
		if known, err := a.unregistered(ctx, nodes); !errors.Is(err, ErrNoController) {
			others, othersErr = known, err
		}
	}
	var shared *Target
	if slaves {
		shared = &t
	}
	changes, err := a.changeSettings(ctx, append(servers, others...), values, shared)
	if othersErr != nil && len(changes) > 0 {
		othersErr = fmt.Errorf("brokers that do not run may lack the change: repeat it when the controllers have a leader: %w", othersErr)
	}
	return changes, errors.Join(err, othersErr)
}

// errStopped is the error of a change at a broker that does not run.
var errStopped = errors.New("it does not run. Repeat the change when it does, or remove the server with 'goddard cluster remove' if it does not come back")

// unregistered returns the brokers in the groups of nodes that only the controllers know, because they do not run, or are being opened again.
func (a *Admin) unregistered(ctx context.Context, nodes []Node) ([]settingsServer, error) {
	groups, registered := map[string]Node{}, map[string]bool{}
	for _, n := range nodes {
		groups[n.Name], registered[n.Addr] = n, true
	}
	states, err := a.SyncStates(ctx, sortedKeys(groups))
	var others []settingsServer
	for _, name := range sortedKeys(states) {
		for _, r := range slices.Concat(states[name].InSync, states[name].NotInSync) {
			if registered[r.BrokerAddr] {
				continue
			}
			s := nodeSettings(Node{Broker{groups[name].Cluster, name, r.BrokerAddr}, r.BrokerID})
			s.stopped = !r.Alive
			if i := slices.IndexFunc(others, func(o settingsServer) bool { return o.addr == s.addr }); i < 0 {
				others = append(others, s)
			} else if r.Alive { // the other one had a disk that was replaced
				others[i] = s
			}
		}
	}
	return others, err
}

// SetNameServerSettings changes settings at all name servers, see SetBrokerSettings.
func (a *Admin) SetNameServerSettings(ctx context.Context, values map[string]string) ([]SettingsChange, error) {
	servers, err := a.nameServerSettings(ctx)
	if err != nil {
		return nil, err
	}
	return a.changeSettings(ctx, servers, values, nil)
}

// changeSettings changes settings at servers. shared, if not nil, is the target of which they are all brokers.
func (a *Admin) changeSettings(ctx context.Context, servers []settingsServer, values map[string]string, shared *Target) ([]SettingsChange, error) {
	var body strings.Builder
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if strings.ContainsAny(key+values[key], "\r\n") {
			return nil, invalid("setting %s: a value cannot have several lines", key)
		}
		fmt.Fprintf(&body, "%s=%s\n", key, strings.ReplaceAll(values[key], `\`, `\\`))
	}
	type reading struct {
		values map[string]string
		err    error
	}
	readings, _ := each("", servers, func(s settingsServer) (r reading, _ error) {
		if r.err = errStopped; !s.stopped {
			r.values, r.err = a.settingsAt(ctx, s)
		}
		for key := range values {
			if _, known := r.values[key]; !known && r.err == nil {
				r.err = unknownSetting(key, r.values)
			}
		}
		return r, nil
	})
	d := &decision{}
	if shared != nil {
		var running []Broker
		for i, s := range servers {
			if readings[i].err == nil {
				running = append(running, Broker{Name: s.group, Addr: s.addr})
			}
		}
		// After a refusal, each broker gives its own reason below.
		d, _ = a.decide(ctx, running, shared.isWhole(), false, &remoting.Command{Code: protocol.UpdateBrokerConfig, Body: []byte(body.String())})
	}
	later := make(chan string, len(servers))
	results, err := each("change the settings", servers, func(s settingsServer) (*SettingsChange, error) {
		before := readings[slices.Index(servers, s)]
		resp, err := d.executed[s.addr], before.err
		if resp == nil && err == nil {
			resp, err = a.ask(ctx, s.addr, d.request(&remoting.Command{Code: s.update, Body: []byte(body.String())}))
		}
		if err != nil && d.covers(s.group) && ctx.Err() == nil && !errors.Is(err, ErrNoSetting) && (needsOtherMaster(err) || isCode(err, protocol.SystemBusy)) {
			later <- s.name
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		done := &SettingsChange{Server: s.name, Addr: s.addr, Old: map[string]string{}}
		for key := range values {
			done.Old[key] = before.values[key]
		}
		// The remarks of Goddard's servers: see settingsUpdate in package broker.
		if reason, ignored := strings.CutPrefix(resp.Remark, "ignored: "); ignored {
			return nil, invalid("%s", reason)
		}
		done.Restart = strings.Contains(resp.Remark, "after a restart")
		return done, nil
	})
	for range len(later) {
		a.tell("%s does not respond: the change is decided, and it gets the change when it runs", <-later)
	}
	var done []SettingsChange
	for _, r := range results {
		if r != nil {
			done = append(done, *r)
		}
	}
	return done, err
}

func unknownSetting(key string, known map[string]string) error {
	best, least := "", 4
	for other := range known {
		if d := config.Distance(strings.ToLower(key), strings.ToLower(other)); d < least || d == least && other < best {
			best, least = other, d
		}
	}
	if least < 4 {
		return fmt.Errorf("%s: %w: did you mean %s?", key, ErrNoSetting, best)
	}
	return fmt.Errorf("%s: %w", key, ErrNoSetting)
}

// KeyValue returns a value from the key-value settings of the name servers. known is false if there is none.
func (a *Admin) KeyValue(ctx context.Context, namespace, key string) (value string, known bool, err error) {
	resp, err := a.askNameServer(ctx, &remoting.Command{
		Code: protocol.GetKVConfig, Header: header.Of(&protocol.GetKVConfigRequest{Namespace: namespace, Key: key}),
	})
	if isCode(err, protocol.QueryNotFound) {
		return "", false, nil
	}
	if err != nil {
		return "", false, fmt.Errorf("ask for %s in namespace %s: %w", key, namespace, err)
	}
	var answer protocol.GetKVConfigResponse
	if err := header.Decode(resp.Fields, &answer); err != nil || answer.Value == nil {
		return "", false, err
	}
	return *answer.Value, true, nil
}

// SetKeyValue stores a value in the key-value settings of all name servers.
func (a *Admin) SetKeyValue(ctx context.Context, namespace, key, value string) error {
	return a.changeNameServers(ctx, "set "+key+" in namespace "+namespace, &remoting.Command{
		Code: protocol.PutKVConfig, Header: header.Of(&protocol.PutKVConfigRequest{Namespace: &namespace, Key: &key, Value: &value}),
	})
}

// DeleteKeyValue removes a key from the key-value settings of all name servers. It is no error if there is none.
func (a *Admin) DeleteKeyValue(ctx context.Context, namespace, key string) error {
	return a.changeNameServers(ctx, "delete "+key+" in namespace "+namespace, &remoting.Command{
		Code: protocol.DeleteKVConfig, Header: header.Of(&protocol.DeleteKVConfigRequest{Namespace: namespace, Key: key}),
	})
}

func (a *Admin) changeNameServers(ctx context.Context, op string, req *remoting.Command) error {
	addrs, err := a.servers.All(ctx)
	if err != nil {
		return err
	}
	var servers []nameServer
	for _, addr := range addrs {
		servers = append(servers, nameServer(addr))
	}
	var shared atomic.Bool
	_, err = change(op, servers, func(n nameServer) error {
		resp, err := a.ask(ctx, string(n), &remoting.Command{Code: req.Code, Header: req.Header, Body: req.Body})
		if err == nil && resp.Fields.Text(protocol.SharedField) != "" {
			shared.Store(true)
		}
		return err
	})
	if _, refused := errors.AsType[*protocol.Error](err); shared.Load() && !refused {
		return nil // the others get the change from their controllers
	}
	return err
}

// WritePerm is the result of SetWritePerm at one name server.
type WritePerm struct {
	NameServer string
	Topics     int // number of topics of the broker
}

// SetWritePerm changes, in the name servers, whether the topics of a broker can be written. The next change of the broker's topics
// undoes it; for a lasting change, set brokerPermission. A broker that no name server knows is an error.
func (a *Admin) SetWritePerm(ctx context.Context, broker string, writable bool) ([]WritePerm, error) {
	addrs, err := a.servers.All(ctx)
	if err != nil {
		return nil, err
	}
	var servers []nameServer
	for _, addr := range addrs {
		servers = append(servers, nameServer(addr))
	}
	counts, err := each("change the permission of broker "+broker, servers, func(n nameServer) (int32, error) {
		req, answer := &remoting.Command{Code: protocol.WipeWritePermOfBroker, Header: header.Of(&protocol.WipeWritePermRequest{BrokerName: broker})},
			struct {
				Wiped int32 `header:"wipeTopicCount"`
				Added int32 `header:"addTopicCount"`
			}{}
		if writable {
			req.Code = protocol.AddWritePermOfBroker
		}
		resp, err := a.ask(ctx, string(n), req)
		if err != nil {
			return -1, err
		}
		err = header.Decode(resp.Fields, &answer)
		return answer.Wiped + answer.Added, err
	})
	var done []WritePerm
	for i, n := range counts {
		if n >= 0 {
			done = append(done, WritePerm{addrs[i], int(n)})
		}
	}
	return done, err
}
