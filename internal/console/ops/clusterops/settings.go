// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SettingRow is a setting of one broker.
type SettingRow struct {
	Key     string            `json:"key" doc:"name of the setting"`
	Value   string            `json:"value" doc:"current value at this broker; secrets are hidden unless you have the role admin"`
	Default string            `json:"default,omitempty" doc:"Goddard's default value; absent if the default is empty or the console does not know the setting"`
	Effect  string            `json:"effect,omitempty" doc:"what the setting does; absent if the console does not know the setting"`
	Values  string            `json:"values,omitempty" doc:"description of the allowed values"`
	Change  string            `json:"change,omitempty" doc:"when a change of the setting takes effect"`
	Changed bool              `json:"changed" doc:"true if the value differs from Goddard's default"`
	Set     bool              `json:"set" doc:"true if a command or the console has set the value, so that it can be unset"`
	Shared  bool              `json:"shared" doc:"true if a value is set for the cluster or for the broker group"`
	Own     bool              `json:"own" doc:"true if the setting tells brokers apart, so that it cannot be changed at all of them"`
	Pinned  *string           `json:"pinned,omitempty" doc:"value that a flag or variable of the server sets at each start; absent if there is none"`
	Unused  string            `json:"unused,omitempty" doc:"why the value has no effect, or another one than it says; absent if it is used"`
	Others  map[string]string `json:"others,omitempty" doc:"values of the brokers that have a different value, by broker; absent if no broker differs"`
}

// ownSettings are keys whose values are different at every broker. They are neither compared nor set for all.
var ownSettings = []string{
	"brokerName", "brokerId", "brokerRole", "brokerIP1", "brokerIP2", "mappedHost", "mappedPort", "listenPort",
	"haListenPort", "bindAddress", "haBindAddress", "storePathRootDir", "brokerConfigPath",
	"startAcceptSendRequestTimeStamp", "storePathCommitLog",
}

// settingRows returns the settings of a broker, sorted. It is empty if the broker does not respond.
func settingRows(ctx context.Context, c *api.Call, n *clusteradmin.NodeInfo) (rows []SettingRow, err error) {
	all, err := c.Admin.BrokerSettings(ctx, c.Target)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	if !c.User.Role.May(account.Manager) {
		for _, s := range all {
			for key, value := range s.Values {
				s.Values[key] = config.Shown(key, value)
			}
		}
	}
	i := slices.IndexFunc(all, func(s admin.Settings) bool { return s.Addr == n.Addr })
	if i < 0 {
		return nil, nil
	}
	known := map[string]config.Entry{}
	for _, e := range c.Settings {
		known[e.Key] = e
	}
	var states map[string]protocol.SettingPreview
	if present, err := safety.PreviewAt(ctx, c.Admin, n.Addr, protocol.SettingsQuery{}); err == nil { // Java brokers cannot tell.
		states = present.Settings
	}
	for _, key := range admin.SortedKeys(all[i].Values) {
		state, told := states[key]
		row := SettingRow{
			Key:    key,
			Value:  all[i].Values[key],
			Set:    state.Requested,
			Shared: state.Shared,
			Own:    slices.Contains(ownSettings, key),
			Pinned: state.Pinned,
			Unused: state.Unused,
			Others: map[string]string{},
		}
		if e, found := known[key]; found {
			row.Default, row.Effect, row.Values, row.Change = e.Default, e.Effect, e.Values, string(e.Change)
			row.Changed = e.Changed(row.Value)
		}
		if told && slices.Contains(appliedAtOnce, key) {
			row.Change = string(config.Immediately)
		}
		for _, other := range all {
			if value, found := other.Values[key]; found && value != row.Value && !row.Own {
				row.Others[other.Server] = value
			}
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// appliedAtOnce has the settings that a broker reads at its start, but that take effect at once if a request changes them.
var appliedAtOnce = []string{"brokerIP1", "brokerRole"}

// settingChoice names a setting, and the brokers at which it changes.
type settingChoice struct {
	Broker string `json:"broker" doc:"address of the broker"`
	Key    string `json:"key" need:"true" doc:"name of the setting"`
	All    bool   `json:"all" doc:"true changes the setting at all brokers of the cluster; default: only at this broker"`
	api.Forcing
}

// apply makes a change of the setting if its plan is approved. changed is where the change stores its results.
func (in *settingChoice) apply(
	ctx context.Context, c *api.Call, what change.Change, changed *[]clusteradmin.SettingsChange,
) (*api.DoneWarned, error) {
	n, err := node(c, in.Broker)
	if err != nil {
		return nil, err
	}
	target := admin.Target{Cluster: c.Target.Cluster, Broker: n.Addr}
	if in.All {
		target.Broker = ""
	}
	plan, err := c.ApproveAt(ctx, target, what, in.Answer())
	if err != nil {
		return nil, err
	}
	_, err = plan.Apply(ctx)
	old := map[string]string{}
	for _, ch := range *changed {
		old[ch.Server] = config.Shown(in.Key, ch.Old[in.Key])
	}
	if len(old) > 0 {
		c.Note("oldValues", old)
	}
	if err != nil {
		return nil, err
	}
	return &api.DoneWarned{Message: outcomeText(c, in.Key, *changed), Warned: c.Warn(plan.Warnings.AfterChange())}, nil
}

type settingChange struct {
	settingChoice
	Value string `json:"value" doc:"new value of the setting; default: the empty text"`
}

// ChangeSetting gives a setting a value.
func ChangeSetting(ctx context.Context, c *api.Call, in *settingChange) (*api.DoneWarned, error) {
	set := &change.SetSettings{Values: map[string]string{in.Key: in.Value}}
	in.Value = config.Shown(in.Key, in.Value) // The audit log gets the parameters.
	if in.All && slices.Contains(ownSettings, in.Key) {
		return nil, apierror.Invalid("%s tells brokers apart, so it cannot be changed at all of them", in.Key)
	}
	return in.apply(ctx, c, set, &set.Changed)
}

// UnsetSetting discards the value that a request has given to a setting.
func UnsetSetting(ctx context.Context, c *api.Call, in *settingChoice) (*api.DoneWarned, error) {
	unset := &change.UnsetSettings{Keys: []string{in.Key}}
	return in.apply(ctx, c, unset, &unset.Changed)
}

// outcomeText returns what the brokers have reported about the change of a setting.
func outcomeText(c *api.Call, key string, changes []clusteradmin.SettingsChange) string {
	text := c.Say("%s was changed.", key)
	for _, ch := range changes {
		if ch.Warning != "" {
			return c.Say("%s was saved, but: %s.", key, ch.Warning)
		}
		if ch.Restart {
			text = c.Say("%s was changed. It takes effect after a restart of the broker.", key)
		}
	}
	return text
}
