// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package datasettings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	requestTimeout = 5 * time.Second
	retryPause     = 2 * time.Second
	// removalPause is the time between two searches for removed settings, at a master that has inherited some.
	removalPause = 15 * time.Second
)

// Call sends a request to another broker, like state.Master.Call.
type Call = func(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error)

// Component returns the entry for the list of the broker's stateful parts.
func (s *Settings[T]) Component() state.Component {
	return state.Component{
		Name: "settings of the data", Kind: statelog.Settings.Name, Files: []string{fileName}, Derived: true,
		Apply: func([]byte, int64) error { background.Notify(s.changed); return nil },
		CaughtUp: func(ctx context.Context, m state.Master) error {
			s.master.Store(&m)
			return s.Fetch(ctx, m.Call)
		},
		Follow: s.follow, Run: s.lead, Compare: s.compare, Lacks: s.lacks, LackKind: protocol.LackSettings,
		Backup: func(to *state.Backup) {
			to.Files[fileName] = encode(content{Values: s.current().Values}) // A restored broker has no own ones yet.
		},
	}
}

// AddOrigins adds the fields to a response to GET_BROKER_CONFIG that its request asks for.
func (s *Settings[T]) AddOrigins(req, resp *remoting.Command) {
	if _, asked := req.Fields.Get(protocol.SettingOriginsField); asked {
		c := s.current()
		resp.Fields.Add(protocol.OwnSettingsField, strings.Join(c.Own, " "))
		resp.Fields.Add(protocol.RemovedSettingsField, strings.Join(c.Removed, " "))
		inherited := slices.DeleteFunc(slices.Clone(s.keys), func(key string) bool {
			_, differs := c.Values[key]
			return !differs || slices.Contains(c.Own, key)
		})
		resp.Fields.Add(protocol.InheritedSettingsField, strings.Join(inherited, " "))
	}
}

// Fetch asks a master for its settings, and adopts them. It sends GET_BROKER_CONFIG, which Java brokers and earlier
// releases answer too. If the master refuses to show its settings, Fetch returns nil, so that the log can still be
// copied.
//
// A replica calls Fetch:
//   - before it starts to copy the log,
//   - after each copy of the master's tables (topics, offsets and so on),
//   - when a record in the log announces a changed setting.
func (s *Settings[T]) Fetch(ctx context.Context, master Call) error {
	err := s.fetch(ctx, master)
	if protocol.HasCode(err, protocol.RequestCodeNotSupported) || protocol.HasCode(err, protocol.NoPermission) || protocol.HasCode(err, protocol.SystemError) {
		return nil // compare reports it
	}
	return err
}

func (s *Settings[T]) fetch(ctx context.Context, master Call) error {
	var properties []config.Property
	resp, err := master(ctx, requestTimeout, &remoting.Command{Code: protocol.GetBrokerConfig})
	if err == nil {
		properties, err = config.ParseProperties(resp.Body)
	}
	if err != nil {
		return fmt.Errorf("get the settings of the master: %w", err)
	}
	values := map[string]string{}
	for _, p := range properties {
		values[p.Key] = p.Value
	}
	return s.Adopt(values)
}

// compare brings the result of lacks up to date.
func (s *Settings[T]) compare(ctx context.Context, m state.Master) error { return s.fetch(ctx, m.Call) }

// lacks returns an error that names the settings in which this broker differs from its last master. A more generous
// limit than the master's, such as a longer retention time, does not count as a difference. lacks does not block.
//
// The error is reported before an operator makes a replica or a mirror the master. "goddard cluster elect" still elects
// the replica. "goddard broker promote" and "goddard mirror promote" need the flag "--accept-loss settings".
func (s *Settings[T]) lacks() error {
	if left := s.left.Load(); left != nil && len(*left) > 0 && !s.d.Leads() {
		return differenceError(*left)
	}
	return nil
}

func differenceError(differences []config.Difference) error {
	texts := make([]string, len(differences))
	for i, d := range differences {
		texts[i] = d.String()
	}
	return errors.New(strings.Join(texts, "; ") + ": give both the same value, or remove the setting from the copy")
}

// follow fetches the settings whenever the master has announced a change.
func (s *Settings[T]) follow(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.changed:
		}
		if m := s.master.Load(); m != nil && (*m).Copying() && s.Fetch(ctx, (*m).Call) != nil { // a new connection fetches them anyway
			background.Wait(ctx, retryPause, nil)
			background.Notify(s.changed)
		}
	}
}

// lead announces changes, and returns removed settings to their defaults.
func (s *Settings[T]) lead(ctx context.Context) error {
	for {
		var search <-chan time.Time
		if len(inheritedKeys(s.current())) > 0 {
			search = time.After(removalPause)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.changed:
			s.d.Announce()
		case <-search:
			s.resetRemoved(ctx)
		}
	}
}

// inheritedKeys returns the keys of the inherited values that may return to their defaults.
func inheritedKeys(c content) (keys []string) {
	for key := range c.Values {
		if !slices.Contains(c.Own, key) && config.ScopeOf(key) != config.Index && key != config.DefaultsKey {
			keys = append(keys, key)
		}
	}
	return keys
}

// resetRemoved restores the default of each setting that an operator has removed from all brokers of the group. It
// changes nothing if a broker does not answer.
//
// In a group with controllers, a removed setting keeps its value until resetRemoved finds it. For example:
//  1. A broker has run with a flag for messageDelayLevel. An operator restarts it without that flag.
//  2. The broker finds the old value in its file config/dataSettings.json. It keeps the value as an inherited setting,
//     and marks the setting as removed.
//  3. The master regularly calls resetRemoved, which asks all brokers for their own and their removed settings.
//  4. No broker has messageDelayLevel as an own setting, so the master restores the default.
//
// A master without controllers uses the default as soon as it restarts without the flag (see Deps.Decides).
func (s *Settings[T]) resetRemoved(ctx context.Context) {
	members, err := s.d.Members()
	if err != nil {
		return
	}
	group := s.current()
	for _, call := range members {
		req := &remoting.Command{Code: protocol.GetBrokerConfig}
		req.Fields.Add(protocol.SettingOriginsField, "true")
		resp, err := call(ctx, requestTimeout, req)
		if err != nil {
			return
		}
		own, known := resp.Fields.Get(protocol.OwnSettingsField)
		if !known { // a Java broker or the previous release
			return
		}
		group.Own = append(group.Own, strings.Fields(string(own))...)
		group.Removed = append(group.Removed, strings.Fields(resp.Fields.Text(protocol.RemovedSettingsField))...)
	}
	s.update(func() {
		for _, key := range inheritedKeys(group) {
			if slices.Contains(group.Removed, key) && !s.own[key] {
				s.setLocked(key, s.defaults[key], "removed at all brokers of the group")
			}
		}
	})
}
