// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// UnsetBrokerSettings discards the values that requests have given to settings, at all brokers of a target. It reaches
// the same brokers as SetBrokerSettings, but fails if the cluster has controllers that do not answer.
func UnsetBrokerSettings(ctx context.Context, a *admin.Conn, t admin.Target, keys []string) ([]SettingsChange, error) {
	unset := func(servers []admin.SettingsServer, shared *admin.Target) ([]SettingsChange, error) {
		u := unsetting{a: a, keys: keys, decision: &admin.Decision{}, whole: shared != nil && shared.IsWhole()}
		return u.run(ctx, servers, shared != nil)
	}
	return changeBrokers(ctx, a, t, true, unset)
}

// unsetting is one call of UnsetBrokerSettings.
type unsetting struct {
	a        *admin.Conn
	keys     []string
	whole    bool // the target is a whole cluster
	decision *admin.Decision
}

func (u *unsetting) request() *remoting.Command {
	h := &protocol.UnsetBrokerConfigHeader{Keys: strings.Join(u.keys, " ")}
	return &remoting.Command{Code: protocol.UnsetBrokerConfig, Header: header.Of(h)}
}

func (u *unsetting) run(ctx context.Context, servers []admin.SettingsServer, shared bool) ([]SettingsChange, error) {
	old := make([]map[string]string, len(servers))
	errs := make([]error, len(servers))
	var running []admin.Broker
	for i, s := range servers {
		old[i], errs[i] = u.read(ctx, s)
		if errors.Is(errs[i], ErrNoSetting) {
			return nil, errs[i]
		}
		if errs[i] == nil {
			running = append(running, admin.Broker{Name: s.Group, Addr: s.Addr})
		}
	}
	if shared {
		var err error
		if u.decision, err = u.a.Decide(ctx, running, u.whole, true, u.request()); err != nil {
			return nil, explainUnset(err)
		}
	}
	// A master comes before its slaves, which would otherwise inherit its old value.
	var changes []SettingsChange
	for i, s := range servers {
		change := SettingsChange{Server: s.Name, Addr: s.Addr, Old: old[i]}
		if errs[i] == nil {
			errs[i] = u.apply(ctx, s, &change)
		}
		switch {
		case errs[i] == nil:
			changes = append(changes, change)
		case getsItLater(ctx, u.decision, s, errs[i]):
			u.a.Notice("%s does not respond: the change is decided, and it gets the change when it runs", s.Name)
			errs[i] = nil
		default:
			errs[i] = fmt.Errorf("unset the settings at %s: %w", s.Name, explainUnset(errs[i]))
		}
	}
	return changes, errors.Join(errs...)
}

// read returns the values of the settings at a server.
func (u *unsetting) read(ctx context.Context, s admin.SettingsServer) (map[string]string, error) {
	if s.Stopped {
		return nil, errStopped
	}
	all, err := u.a.SettingsAt(ctx, s)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, key := range u.keys {
		value, known := all[key]
		if !known {
			return nil, unknownSetting(key, all)
		}
		values[key] = value
	}
	return values, nil
}

// apply unsets the settings at one server, and completes its change.
func (u *unsetting) apply(ctx context.Context, s admin.SettingsServer, change *SettingsChange) error {
	resp, err := u.a.Ask(ctx, s.Addr, u.decision.Request(u.request()))
	if err != nil {
		return err
	}
	if u.whole && len(resp.Body) > 0 {
		return protocol.Errorf(protocol.SystemError,
			"the controllers still have a value for %s: repeat the command with --broker %s", resp.Body, s.Group)
	}
	change.Restart = protocol.SettingsOutcomeOf(resp.Remark).Restart
	change.New, err = u.read(ctx, s)
	return err
}

func explainUnset(err error) error {
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return errors.New("a Java broker cannot unset a setting: set it to its default instead")
	}
	return err
}
