// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// PREVIEW_SETTINGS (902175, Goddard only).

package admin

import (
	"errors"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Preview serves protocol.PreviewSettings.
func (h *SettingsHandler) Preview(x *remoting.Exchange) (*remoting.Command, error) {
	if n := len(x.Request.Body); n > 2*maxSettingsBytes {
		return nil, protocol.Errorf(protocol.InvalidParameter, "the query has %d bytes, at most %d are accepted", n, 2*maxSettingsBytes)
	}
	var q protocol.SettingsQuery
	if err := handler.DecodeBody(x, &q); err != nil {
		return nil, err
	}
	requested, err := h.Sharing.Settings.Requested()
	if err != nil {
		return nil, err
	}
	values, shared, err := h.valuesAfter(&q)
	if err != nil {
		return nil, err
	}
	running, before := h.Config.Load(), new(*h.Config.Configured())
	before.RaiseLimits(running.LimitSettings()) // A lower limit that is not applied is still to be changed.
	trial := config.NewLive(*before)
	invalid := map[string]string{}
	SetEach(values, func(kv config.KV) error {
		p := running.Identity.AsMapped(config.Property{Key: kv.Key, Value: config.WithoutUnit(kv.Key, kv.Value)})
		delete(invalid, kv.Key)
		_, _, err := trial.Set(p.Key, p.Value)
		if err != nil {
			invalid[kv.Key] = err.Error()
		}
		return err
	})

	old, next, unused := shownValues(before), shownValues(trial.Configured()), trial.Configured().Unused()
	keys := slices.AppendSeq(slices.Clone(q.Unset), maps.Keys(q.Set))
	if len(keys) == 0 {
		keys = slices.Collect(maps.Keys(old))
		shared = h.Sharing.Settings.Values(true)
	}
	pinned := h.pinnedValues(keys)
	preview := protocol.SettingsPreview{
		Settings:    map[string]protocol.SettingPreview{},
		DiskPercent: int32(100 * h.Store.Info().DiskUsedRatio),
	}
	for _, key := range keys {
		if _, known := old[key]; !known {
			continue
		}
		value, set := q.Set[key]
		changed := key
		if set {
			changed = running.Identity.AsMapped(config.Property{Key: key, Value: value}).Key
		}
		refusal := CheckSetting(h.Config, changed)
		if refusal != nil {
			unused[key] = "cannot be changed by a request: change it in the configuration file"
		}
		unset := slices.Contains(q.Unset, key)
		if err, ok := errors.AsType[*protocol.Error](checkUnsettable(key)); ok && unset {
			invalid[key] = err.Remark
		} else if refusal != nil && (set || unset) {
			invalid[key] = key + " " + unused[key]
		}
		_, isShared := shared[key]
		stored := running.Identity.AsMapped(config.Property{Key: key}).Key
		var needs protocol.Consent
		if set && running.Loss.Refuse && isUndone(key, next[key], pinned[key]) {
			needs = protocol.ConsentLoss
		}
		preview.Settings[key] = protocol.SettingPreview{
			Old:       old[key],
			New:       next[key],
			Invalid:   invalid[key],
			Unused:    unused[key],
			Restart:   refusal == nil && h.needsRestart(stored, trial),
			Requested: slices.Contains(requested, key),
			Pinned:    pinned[key],
			Needs:     needs,
			Shared:    isShared,
		}
	}
	return handler.JSON(preview), nil
}

// valuesAfter returns the values that a query gives to settings. shared has those that an unset leaves in force.
func (h *SettingsHandler) valuesAfter(q *protocol.SettingsQuery) (values []config.KV, shared map[string]string, err error) {
	var remaining map[string]string
	if q.Reach != protocol.ReachCluster {
		remaining = h.Sharing.Settings.Values(q.Reach == protocol.ReachBroker)
	}
	shared = map[string]string{}
	var original []string
	for _, key := range q.Unset {
		if value, found := remaining[key]; found {
			shared[key] = value
		} else if _, known := config.Get(h.Config.Load(), key); known {
			original = append(original, key)
		}
	}
	if len(original) > 0 {
		if values, err = h.Sharing.Settings.Original(original); err != nil {
			return nil, nil, err
		}
	}
	for _, given := range []map[string]string{shared, q.Set} {
		for _, key := range slices.Sorted(maps.Keys(given)) {
			if !config.IsHidden(key, given[key]) {
				values = append(values, config.KV{Key: key, Value: given[key]})
			}
		}
	}
	return values, shared, nil
}

// pinnedValues returns the values that flags and variables give to some settings. It is empty if they cannot be read.
func (h *SettingsHandler) pinnedValues(keys []string) map[string]*string {
	pinned := map[string]*string{}
	keys = slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !h.Sharing.Settings.Pinned(key) })
	if len(keys) == 0 {
		return pinned
	}
	original, _ := h.Sharing.Settings.Original(keys)
	for _, kv := range original {
		pinned[kv.Key] = new(config.Shown(kv.Key, kv.Value))
	}
	return pinned
}

// needsRestart reports whether the value of a setting in trial would take effect only after a restart.
func (h *SettingsHandler) needsRestart(key string, trial *config.Live[brokerconfig.Config]) bool {
	if key == "brokerRole" { // The broker opens itself again.
		return false
	}
	running, _ := config.Get(h.Config.Load(), key)
	next, _ := config.Get(trial.Configured(), key)
	return next != running && (trial.Pending(key) || h.Config.Pending(key))
}

// shownValues returns the settings as Get shows them with access control.
func shownValues(c *brokerconfig.Config) map[string]string {
	shown := *c
	shown.Identity = shown.Identity.ForClients()
	values := map[string]string{}
	for _, kv := range config.List(&shown) {
		values[kv.Key] = config.Shown(kv.Key, kv.Value)
	}
	return values
}
