// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package safety

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These are the kinds of the warnings about settings.
const (
	Outage  Kind = "outage"  // sends or deliveries stop, or a broker gets another address
	Setting Kind = "setting" // a value does something else than the user may expect
	Effect  Kind = "effect"  // says which value takes effect, and when
)

// AfterChange returns the warnings without those that the result of a change of settings tells more exactly.
func (all Warnings) AfterChange() Warnings { return all.Without(Setting, Effect) }

// PreviewAt asks a broker what a change does to its settings. It sends no secret.
func PreviewAt(ctx context.Context, a *admin.Conn, addr string, q protocol.SettingsQuery) (*protocol.SettingsPreview, error) {
	q.Set = maps.Clone(q.Set)
	for key, value := range q.Set {
		q.Set[key] = config.Shown(key, value)
	}
	req := &remoting.Command{Code: protocol.PreviewSettings, Body: javajson.Marshal(&q, javajson.Standard)}
	return admin.Fetch[protocol.SettingsPreview](ctx, a, addr, req, "the preview of the settings")
}

// SettingsReview is what the brokers of a target have said about a change of their settings.
type SettingsReview struct {
	query   protocol.SettingsQuery
	brokers []reviewed
	// cluster and running have all brokers of the cluster, and their settings by address. They are set only for outageKeys.
	cluster []admin.Node
	running map[string]map[string]string
}

// reviewed is the answer of one broker.
type reviewed struct {
	admin.Node
	protocol.SettingsPreview
	answered  bool // The broker has listed each of the settings that it has.
	noPreview bool // The broker does not know the request. Only Old and New are set, and only for outageKeys.
}

// ReviewSettings asks the brokers of a target about a change. It reports no error, because the change itself reports the
// brokers that fail.
func ReviewSettings(ctx context.Context, a *admin.Conn, t admin.Target, q protocol.SettingsQuery, onlyMasters bool) *SettingsReview {
	nodes, _ := a.Nodes(ctx, t)
	nodes = slices.DeleteFunc(nodes, func(n admin.Node) bool { return onlyMasters && n.ID != protocol.MasterID && n.Addr != t.Broker })
	switch {
	case t.Broker == "":
		q.Reach = protocol.ReachCluster
	case len(nodes) == 1 && nodes[0].Addr == t.Broker:
		q.Reach = protocol.ReachBroker
	default:
		q.Reach = protocol.ReachGroup
	}
	r := &SettingsReview{query: q}
	if len(nodes) > 0 && slices.ContainsFunc(r.keys(), isOutageKey) {
		r.readCluster(ctx, a, admin.Target{Cluster: nodes[0].Cluster})
	}
	r.brokers, _ = admin.Each("preview the settings", nodes, func(n admin.Node) (reviewed, error) {
		preview, err := PreviewAt(ctx, a, n.Addr, q)
		if err != nil {
			return r.withoutPreview(n, admin.IsCode(err, protocol.RequestCodeNotSupported)), nil
		}
		return reviewed{Node: n, SettingsPreview: *preview, answered: true}, nil
	})
	return r
}

func (r *SettingsReview) readCluster(ctx context.Context, a *admin.Conn, t admin.Target) {
	r.cluster, _ = a.Nodes(ctx, t)
	all, _ := a.BrokerSettings(ctx, t)
	r.running = map[string]map[string]string{}
	for _, s := range all {
		r.running[s.Addr] = s.Values
	}
}

// withoutPreview returns what is known about a broker that has not answered.
func (r *SettingsReview) withoutPreview(n admin.Node, unsupported bool) reviewed {
	b := reviewed{Node: n, noPreview: unsupported}
	b.Settings = map[string]protocol.SettingPreview{}
	for key, value := range r.query.Set {
		if old, known := r.running[n.Addr][key]; known && isOutageKey(key) {
			b.Settings[key] = protocol.SettingPreview{Old: old, New: value}
		}
	}
	return b
}

func (r *SettingsReview) keys() []string {
	return append(admin.SortedKeys(r.query.Set), r.query.Unset...)
}

// Refusal returns a Refusal if a broker would not take a value, or if several brokers would get one address.
func (r *SettingsReview) Refusal() error {
	for _, key := range r.keys() {
		value, isSet := r.query.Set[key]
		if strings.ContainsAny(value, "\r\n") {
			return Refusal{protocol.Say("setting %s: a value cannot have several lines", key)}
		}
		if isSet && len(r.brokers) > 1 && slices.Contains(ownAddressKeys, key) && !endsMapping(key, value) {
			return Refusal{protocol.Say("%s is the address of one broker, but the change reaches %d: name one by its HOST:PORT",
				key, len(r.brokers))}
		}
		accepts := func(b reviewed) bool { s, known := b.Settings[key]; return known && s.Invalid == "" }
		for _, b := range r.brokers {
			if reason := b.Settings[key].Invalid; reason != "" && !slices.ContainsFunc(r.brokers, accepts) {
				return Refusal{protocol.Say("%s", reason)}
			}
		}
	}
	return nil
}

// Unlisted returns the keys that no broker has listed as one of its settings.
func (r *SettingsReview) Unlisted() []string {
	return slices.DeleteFunc(r.keys(), func(key string) bool {
		return slices.ContainsFunc(r.brokers, func(b reviewed) bool { _, known := b.Settings[key]; return known })
	})
}

// Needs returns the consent that the brokers need because their flags or variables would undo the change.
func (r *SettingsReview) Needs() (c protocol.Consent) {
	for _, b := range r.brokers {
		for _, s := range b.Settings {
			c |= s.Needs
		}
	}
	return c
}

// Unset returns what an unset does at the brokers: the keys that return to their own configuration, and the shared values
// that the others get.
func (r *SettingsReview) Unset() (original []string, shared map[string]string) {
	shared = map[string]string{}
	for _, key := range r.query.Unset {
		i := slices.IndexFunc(r.brokers, func(b reviewed) bool { return b.Settings[key].Shared })
		if i < 0 {
			original = append(original, key)
		} else {
			shared[key] = r.brokers[i].Settings[key].New
		}
	}
	return original, shared
}

// Lowered returns what StorageLimits returns for the values that the brokers would have.
func (r *SettingsReview) Lowered(ctx context.Context, a *admin.Conn, t admin.Target) Warnings {
	values := map[string]string{}
	for _, b := range r.brokers {
		for key, s := range b.Settings {
			if _, found := values[key]; !found || lowers(key, values[key], s.New) {
				values[key] = s.New
			}
		}
	}
	maps.Copy(values, r.query.Set)
	lowered, _ := StorageLimits(ctx, a, t, values)
	return lowered
}

// Warnings returns Outages, followed by the warnings about when and whether the values take effect.
func (r *SettingsReview) Warnings() Warnings {
	all := r.Outages()
	for _, key := range r.keys() {
		all = append(all, r.effects(key)...)
	}
	return all
}

func (r *SettingsReview) effects(key string) (all Warnings) {
	add := func(kind Kind, applies func(protocol.SettingPreview) bool, say func(at string, s protocol.SettingPreview) *protocol.Phrase) {
		found := r.where(key, func(b *reviewed, s protocol.SettingPreview) bool { return !b.noPreview && applies(s) })
		if len(found) > 0 {
			all = append(all, Warning{kind, say(titles(found), found[0].Settings[key])})
		}
	}
	_, isSet := r.query.Set[key]
	add(Setting, func(s protocol.SettingPreview) bool { return isSet && s.Unused != "" },
		func(at string, s protocol.SettingPreview) *protocol.Phrase {
			return protocol.Say("at %s, %s %s", at, key, s.Unused)
		})
	undone := func(at string, s protocol.SettingPreview) *protocol.Phrase {
		return protocol.Say("at %s, a flag or variable of the server sets %s=%s again at the next start", at, key, *s.Pinned)
	}
	add(Refused, func(s protocol.SettingPreview) bool { return s.Pinned != nil && s.Needs != 0 }, undone)
	add(Setting, func(s protocol.SettingPreview) bool { return s.Pinned != nil && *s.Pinned != s.New && s.Needs == 0 }, undone)
	add(Setting, func(s protocol.SettingPreview) bool { return !isSet && s.Shared && s.New == s.Old },
		func(at string, s protocol.SettingPreview) *protocol.Phrase {
			return protocol.Say("at %s, %s stays %s, because that value is set for other brokers too: unset it for all", at, key, s.New)
		})
	add(Setting, func(s protocol.SettingPreview) bool {
		return isSet && key == "fileReservedTime" && s.New == s.Old && !s.Requested
	},
		func(string, protocol.SettingPreview) *protocol.Phrase {
			return protocol.Say("%s keeps its value, but then counts as chosen, so unread messages expire after this time too", key)
		})
	add(Effect, func(s protocol.SettingPreview) bool { return !isSet && s.New != s.Old },
		func(at string, s protocol.SettingPreview) *protocol.Phrase {
			return protocol.Say("at %s, %s returns to '%s'", at, key, s.New)
		})
	add(Effect, func(s protocol.SettingPreview) bool { return s.Restart },
		func(at string, _ protocol.SettingPreview) *protocol.Phrase {
			return protocol.Say("%s takes effect after a restart of %s", key, at)
		})
	return all
}

// where returns the brokers that would take the value of a setting, and for which a condition holds.
func (r *SettingsReview) where(key string, holds func(*reviewed, protocol.SettingPreview) bool) (found []reviewed) {
	for _, b := range r.brokers {
		if s, known := b.Settings[key]; known && s.Invalid == "" && holds(&b, s) {
			found = append(found, b)
		}
	}
	return found
}

func titles(brokers []reviewed) string {
	var names []string
	for _, b := range brokers {
		names = append(names, b.Title())
	}
	return admin.FirstOf(names)
}
