// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Unset serves protocol.UnsetBrokerConfig. The body of the response has the keys that keep a shared value, separated
// by spaces.
func (h *SettingsHandler) Unset(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.UnsetBrokerConfigHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if len(req.Keys) > maxSettingsBytes {
		return nil, protocol.Errorf(protocol.InvalidParameter, "the keys have more than %d bytes", maxSettingsBytes)
	}
	keys := slices.Compact(slices.Sorted(strings.FieldsSeq(req.Keys)))
	if err := h.checkUnset(x, keys); err != nil {
		return nil, err
	}
	change := scoped{
		decide: func(ctx context.Context, groups []string, all bool) (metasync.Decision, error) {
			if !all && !slices.Equal(groups, []string{h.Sharing.Group}) {
				return metasync.Decision{}, metasync.ErrLocal
			}
			return h.Sharing.Settings.DefineUnset(ctx, keys, !all)
		},
		execute: func() (*remoting.Command, error) {
			ctx, cancel := context.WithTimeout(h.Sharing.Running(), decideTimeout)
			defer cancel()
			shared, err := h.Sharing.Settings.Unset(ctx, keys, h.SetShared)
			if err != nil {
				return nil, err
			}
			var u settingsUpdate
			for _, key := range keys {
				if h.Config.Pending(key) {
					u.restart = append(u.restart, key)
				}
			}
			return &remoting.Command{Remark: u.remark(), Body: []byte(strings.Join(shared, " "))}, nil
		},
	}
	shared := func(all bool) *lossguard.Request {
		if all {
			return unsetRequest(x, keys, nil)
		}
		return unsetRequest(x, keys, h.Sharing.Settings.Values(false))
	}
	return h.serveGuarded(x, change, unsetRequest(x, keys, h.Sharing.Settings.Values(true)), shared)
}

// unsetRequest returns the request that unsets settings. Those that are in remaining get their values from there.
func unsetRequest(x *remoting.Exchange, keys []string, remaining map[string]string) *lossguard.Request {
	r := settingsRequest(nil, consentOf(x))
	for _, key := range keys {
		if value, found := remaining[key]; found {
			r.Settings[key] = value
		} else {
			r.Unset = append(r.Unset, key)
		}
	}
	r.Unsets = keys
	return r
}

// checkUnsettable returns an error if a setting must keep a value.
func checkUnsettable(key string) error {
	// A broker with namespaces gives the cluster that value again as soon as the cluster has none.
	if !metasync.MayUnset(key) || key == namespace.Setting {
		return protocol.Errorf(protocol.InvalidParameter,
			"%s cannot be unset, because other servers depend on it: use 'goddard config set'", key)
	}
	return nil
}

// checkUnset returns an error unless the request could also set the settings to their original values.
func (h *SettingsHandler) checkUnset(x *remoting.Exchange, keys []string) error {
	for _, key := range keys {
		if _, known := config.Get(h.Config.Load(), key); !known {
			return protocol.Errorf(protocol.InvalidParameter, "brokers have no setting %.100q", key)
		}
		if err := checkUnsettable(key); err != nil {
			return err
		}
	}
	original, err := h.Sharing.Settings.Original(keys)
	if err != nil {
		return err
	}
	invalid := h.try(original)
	for _, kv := range original {
		if err := h.check(x, kv); err != nil {
			return err
		}
		if err := invalid[kv.Key]; err != nil {
			return protocol.Errorf(protocol.InvalidParameter, "cannot unset %s: %v", kv.Key, err)
		}
	}
	return nil
}
