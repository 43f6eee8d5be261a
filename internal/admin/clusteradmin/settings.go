// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoSetting is wrapped by the error about a setting that a server does not have.
var ErrNoSetting = errors.New("the setting does not exist")

// SettingsChange is the result of a change at one server.
type SettingsChange struct {
	Server  string // as in Settings
	Addr    string
	Old     map[string]string // the changed settings before
	New     map[string]string // their values after UnsetBrokerSettings
	Restart bool              // the change takes effect after a restart of the server
	Warning string            // such as that a value has no effect; "" if there is none
}

// SetBrokerSettings changes settings at all masters of a target, and also at its slaves if slaves is set. A setting that a server
// does not have, or an invalid value, is an error. So is a master that does not run, and such a slave if the cluster has controllers: others are not known.
// With slaves and shared metadata, the controllers decide the change, and brokers that do not run get it later.
func SetBrokerSettings(ctx context.Context, a *admin.Conn, t admin.Target, slaves bool, values map[string]string) ([]SettingsChange, error) {
	set := func(servers []admin.SettingsServer, shared *admin.Target) ([]SettingsChange, error) {
		return changeSettings(ctx, a, servers, values, shared)
	}
	return changeBrokers(ctx, a, t, slaves, set)
}

// CheckBrokerSettings returns the error that a change of some settings would have, if the target or one of them does not exist.
func CheckBrokerSettings(ctx context.Context, a *admin.Conn, t admin.Target, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	if _, err := a.Nodes(ctx, t); err != nil {
		return err
	}
	brokers, _ := a.BrokerSettings(ctx, t) // The change itself reports the brokers that fail.
	known := map[string]string{}
	for _, b := range brokers {
		maps.Copy(known, b.Values)
	}
	for _, key := range keys {
		if _, found := known[key]; !found && len(known) > 0 {
			return unknownSetting(key, known)
		}
	}
	return nil
}

// changeBrokers finds the brokers of a target, and passes them to change. Its arguments are those of changeSettings.
func changeBrokers(
	ctx context.Context, a *admin.Conn, t admin.Target, slaves bool,
	change func(servers []admin.SettingsServer, shared *admin.Target) ([]SettingsChange, error),
) ([]SettingsChange, error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	var servers []admin.SettingsServer
	for _, n := range nodes {
		if n.ID == protocol.MasterID || slaves || n.Addr == t.Broker {
			servers = append(servers, admin.NodeSettings(n))
		}
	}
	if slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Addr == t.Broker }) {
		return change(servers, nil)
	}
	var missed error
	if !slaves || !a.Shared() {
		missed = admin.Missed(a.Absent(t))
	}
	var others []admin.SettingsServer
	var othersErr error
	for _, slave := range WithoutMaster(nodes) {
		others = append(others, admin.SettingsServer{Name: slave.Name, Group: slave.Name}) // the master, which has no address
	}
	if slaves {
		if known, err := unregistered(ctx, a, nodes); !errors.Is(err, ErrNoController) {
			others, othersErr = known, err
		}
	}
	var shared *admin.Target
	if slaves {
		shared = &t
	}
	changes, err := change(append(servers, others...), shared)
	if othersErr != nil && len(changes) > 0 {
		othersErr = fmt.Errorf("brokers that do not run may lack the change: repeat it when the controllers have a leader: %w", othersErr)
	}
	return changes, errors.Join(err, othersErr, missed)
}

// errStopped is the error of a change at a broker that does not run.
var errStopped = errors.New("it does not run. Repeat the change when it does, or remove the server with 'goddard cluster remove' if it does not come back")

// unregistered returns the brokers in the groups of nodes that only the controllers know, because they do not run, or are being opened again.
func unregistered(ctx context.Context, a *admin.Conn, nodes []admin.Node) ([]admin.SettingsServer, error) {
	groups, registered := map[string]admin.Node{}, map[string]bool{}
	for _, n := range nodes {
		groups[n.Name], registered[n.Addr] = n, true
	}
	states, err := SyncStates(ctx, a, admin.SortedKeys(groups))
	var others []admin.SettingsServer
	for _, name := range admin.SortedKeys(states) {
		for _, r := range slices.Concat(states[name].InSync, states[name].NotInSync) {
			if registered[r.BrokerAddr] {
				continue
			}
			s := admin.NodeSettings(admin.Node{Cluster: groups[name].Cluster, Name: name, Addr: r.BrokerAddr, ID: r.BrokerID})
			s.Stopped = !r.Alive
			if i := slices.IndexFunc(others, func(o admin.SettingsServer) bool { return o.Addr == s.Addr }); i < 0 {
				others = append(others, s)
			} else if r.Alive { // the other one had a disk that was replaced
				others[i] = s
			}
		}
	}
	return others, err
}

// SetNameServerSettings changes settings at all name servers, see SetBrokerSettings.
func SetNameServerSettings(ctx context.Context, a *admin.Conn, values map[string]string) ([]SettingsChange, error) {
	servers, err := a.NameServersWithSettings(ctx)
	if err != nil {
		return nil, err
	}
	return changeSettings(ctx, a, servers, values, nil)
}

// changeSettings changes settings at servers. shared, if not nil, is the target of which they are all brokers.
func changeSettings(ctx context.Context, a *admin.Conn, servers []admin.SettingsServer, values map[string]string, shared *admin.Target) ([]SettingsChange, error) {
	var body strings.Builder
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if strings.ContainsAny(key+values[key], "\r\n") {
			return nil, admin.Invalid("setting %s: a value cannot have several lines", key)
		}
		if err := config.CheckUnit(key, values[key]); err != nil {
			return nil, admin.Invalid("%v", err)
		}
		if config.HasSecret(config.KV{Key: key, Value: values[key]}) {
			ctx = confidential.Require(ctx)
		}
		value := config.WithoutUnit(key, values[key])
		fmt.Fprintf(&body, "%s=%s\n", key, strings.ReplaceAll(value, `\`, `\\`))
	}
	type reading struct {
		values map[string]string
		err    error
	}
	readings, _ := admin.Each("", servers, func(s admin.SettingsServer) (r reading, _ error) {
		if r.err = errStopped; !s.Stopped {
			r.values, r.err = a.SettingsAt(ctx, s)
		}
		for key := range values {
			if _, known := r.values[key]; !known && r.err == nil {
				r.err = unknownSetting(key, r.values)
			}
		}
		return r, nil
	})
	d := &admin.Decision{}
	if shared != nil {
		var running []admin.Broker
		for i, s := range servers {
			if readings[i].err == nil {
				running = append(running, admin.Broker{Name: s.Group, Addr: s.Addr})
			}
		}
		req := &remoting.Command{Code: protocol.UpdateBrokerConfig, Body: []byte(body.String())}
		var err error
		d, err = a.Decide(ctx, running, shared.IsWhole(), false, req)
		// A loss at one broker group stops the change at all. After another refusal, each broker gives its own reason below.
		if protocol.NeedsForce(err) {
			return nil, err
		}
	}
	later := make(chan string, len(servers))
	results, err := admin.Each("change the settings", servers, func(s admin.SettingsServer) (*SettingsChange, error) {
		before := readings[slices.Index(servers, s)]
		resp, err := d.Executed[s.Addr], before.err
		if resp == nil && err == nil {
			resp, err = a.Ask(ctx, s.Addr, d.Request(&remoting.Command{Code: s.Update, Body: []byte(body.String())}))
		}
		if getsItLater(ctx, d, s, err) {
			later <- s.Name
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		done := &SettingsChange{Server: s.Name, Addr: s.Addr, Old: map[string]string{}}
		for key := range values {
			done.Old[key] = before.values[key]
		}
		outcome := protocol.SettingsOutcomeOf(resp.Remark)
		if outcome.Ignored != "" {
			return nil, admin.Invalid("%s", outcome.Ignored)
		}
		if outcome.Warning != "" {
			a.Notice("%s: %s", done.Server, outcome.Warning)
		}
		done.Restart = outcome.Restart
		done.Warning = outcome.Warning
		return done, nil
	})
	for range len(later) {
		a.Notice("%s does not respond: the change is decided, and it gets the change when it runs", <-later)
	}
	var done []SettingsChange
	for _, r := range results {
		if r != nil {
			done = append(done, *r)
		}
	}
	return done, err
}

// getsItLater reports whether err only means that a server applies a decided change when it runs again.
func getsItLater(ctx context.Context, d *admin.Decision, s admin.SettingsServer, err error) bool {
	return err != nil && d.Covers(s.Group) && ctx.Err() == nil && !errors.Is(err, ErrNoSetting) &&
		(admin.NeedsOtherMaster(err) || admin.IsCode(err, protocol.SystemBusy))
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

// WritePerm is the result of SetWritePerm at one name server.
type WritePerm struct {
	NameServer string
	Topics     int // number of topics of the broker
}

// SetWritePerm changes, in the name servers, whether the topics of a broker can be written. The next change of the broker's topics
// undoes it; for a lasting change, set brokerPermission. A broker that no name server knows is an error.
func SetWritePerm(ctx context.Context, a *admin.Conn, broker string, writable bool) ([]WritePerm, error) {
	addrs, err := a.NameServers(ctx)
	if err != nil {
		return nil, err
	}
	var servers []admin.NameServer
	for _, addr := range addrs {
		servers = append(servers, admin.NameServer(addr))
	}
	counts, err := admin.Each("change the permission of broker "+broker, servers, func(n admin.NameServer) (int32, error) {
		req, answer := &remoting.Command{Code: protocol.WipeWritePermOfBroker, Header: header.Of(&protocol.WipeWritePermRequest{BrokerName: broker})},
			struct {
				Wiped int32 `header:"wipeTopicCount"`
				Added int32 `header:"addTopicCount"`
			}{}
		if writable {
			req.Code = protocol.AddWritePermOfBroker
		}
		resp, err := a.Ask(ctx, string(n), req)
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
