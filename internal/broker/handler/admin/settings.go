// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// The broker's settings: GET_BROKER_CONFIG (26), UPDATE_BROKER_CONFIG (25).
//
// As in RocketMQ an update with unknown keys or invalid values succeeds and ignores these. Unlike in RocketMQ the remark of the
// response names the invalid values, and the settings that take effect after a restart.

package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/replica/datasettings"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/replica/role"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SettingsHandler serves 25 and 26, on the admin pool.
type SettingsHandler struct {
	Clock     store.Clock
	Inventory *inventory.Inventory
	Store     *store.Store
	Config    *config.Live[brokerconfig.Config]
	Gate      router.Gate
	Logger    *slog.Logger
	// Apply passes changed settings to components that do not read them at each use.
	Apply func(keys []string) error
	// CheckUpgrade returns an error if a value must wait until the upgrade is finished.
	CheckUpgrade func(config.KV) error
	// ApplyRole opens the broker again if its role was changed, and reports whether it does so.
	ApplyRole func() bool
	// RegisteredID returns the broker's id at the name servers. A slave has the master's id in a planned takeover.
	RegisteredID func() int64
	// Registered blocks until the name servers have all changes, or until ctx ends.
	Registered func(ctx context.Context)
	Sharing    *Sharing
	Guard      *lossguard.Guard
	Limits     *lossguard.Keeper
	Inherited  *datasettings.Settings[brokerconfig.Config]

	mu      vsync.Mutex // held during an update; guards the rest
	unsaved config.Unsaved
	Version protocol.DataVersion
}

// refusedSettings cannot be changed by requests, in addition to those in configBlackList.
var refusedSettings = []string{"brokerConfigPath", "rocketmqHome", "configBlackList"}

// clusterSettings can only be changed with the cluster key, if there is one. Otherwise they could replace requests that need the key.
var clusterSettings = []string{
	"brokerRole", "controllerAddr", "haMasterAddress", "namesrvAddr", "brokerElectionPriority", // which servers a broker obeys, and who is the master
	"brokerIP1", "brokerIP2", "mappedHost", "mappedPort", // the addresses that it registers
	"allAckInSyncStateSet", "inSyncReplicas", "minInSyncReplicas", "slaveTimeout", "haMaxGapNotInSync", "flushDiskType", // what an acknowledged message is safe from
	"failUnconfirmedSends", "allowSendWithoutWait", // whether a message is acknowledged before it is safe
	"haSendHeartbeatInterval", "haHousekeepingInterval", // wrong values disconnect the slaves
}

// promotedByHand is the warning for a slave that becomes the master without controllers and without a comparison.
const promotedByHand = "this slave becomes the master without a comparison, so consumers miss any messages that it " +
	"lacks. Keep the data of the old master, and never let it run as a master again"

// mappedWait limits how long an update waits until the name servers have a mapped address.
const mappedWait = 2 * time.Second

const maxSettingsBytes = 64 << 10 // of an update

// Get serves protocol.GetBrokerConfig.
func (h *SettingsHandler) Get(x *remoting.Exchange) (*remoting.Command, error) {
	h.mu.Lock()
	version := h.Version
	h.mu.Unlock()
	shown := *h.Config.Configured()
	shown.Identity = shown.Identity.ForClients()       // a tool reads back what it has set
	shown.RaiseLimits(h.Config.Load().LimitSettings()) // Replicas must not inherit a limit that is not applied here.
	settings := config.List(&shown)
	if h.Gate.Guard != nil { // without access control, scripts can read secrets as in RocketMQ
		for i, kv := range settings {
			settings[i].Value = config.Shown(kv.Key, kv.Value)
		}
	}
	resp := &remoting.Command{
		Code:   protocol.Success,
		Header: header.Of(protocol.BrokerConfigResponse{Version: string(javajson.Marshal(version, javajson.Bare))}),
		Body:   []byte(config.FormatProperties(settings)),
	}
	h.Inherited.AddOrigins(&x.Request, resp)
	if files := h.Inventory.Edits(); len(files) > 0 {
		resp.Fields.Add(role.EditsField, strings.Join(files, " "))
	}
	return resp, nil
}

// Update serves protocol.UpdateBrokerConfig.
func (h *SettingsHandler) Update(x *remoting.Exchange) (*remoting.Command, error) {
	if n := len(x.Request.Body); n > maxSettingsBytes {
		return nil, protocol.Errorf(protocol.SystemError, "the settings have %d bytes, at most %d are accepted", n, maxSettingsBytes)
	}
	properties, err := config.ParseProperties(x.Request.Body)
	if err != nil {
		return nil, protocol.Errorf(protocol.SystemError, "%v", err)
	}
	var values []config.KV
	for i := range properties {
		p := h.Config.Load().Identity.AsMapped(properties[i])
		p.Value = config.WithoutUnit(p.Key, p.Value)
		properties[i] = p
		setting := config.KV{Key: p.Key, Value: strings.TrimSpace(p.Value)}
		if err := h.check(x, setting); err != nil {
			return nil, err
		}
		values = append(slices.DeleteFunc(values, func(kv config.KV) bool { return kv.Key == p.Key }), setting)
	}
	change := scoped{
		decide: func(ctx context.Context, groups []string, all bool) (metasync.Decision, error) {
			if len(h.try(values)) > 0 || !all && !slices.Equal(groups, []string{h.Config.Load().Identity.Name}) {
				return metasync.Decision{}, metasync.ErrLocal // the remark names the invalid values
			}
			return h.Sharing.Settings.Define(ctx, values, !all)
		},
		execute:        func() (*remoting.Command, error) { return h.execute(x, properties, false) },
		executeDecided: func() (*remoting.Command, error) { return h.execute(x, properties, true) },
	}
	request := settingsRequest(values, consentOf(x))
	request.Undone = h.undoneAtStart(values)
	return h.serveGuarded(x, change, request, always(request))
}

// CheckSetting returns an error if no request may change a setting.
func CheckSetting(cfg *config.Live[brokerconfig.Config], key string) error {
	switch {
	case slices.Contains(refusedSettings, key) || slices.Contains(cfg.Load().Identity.BlackList, key):
		return protocol.Errorf(protocol.NoPermission, "Can not update config in black list.")
	case cfg.Fixed(key):
		return protocol.Errorf(protocol.NoPermission,
			"Can not update config in black list: no request may change %s. Change it in the broker's configuration file while the broker is stopped.", key)
	}
	return nil
}

// check returns an error if a request may not change a setting.
func (h *SettingsHandler) check(x *remoting.Exchange, setting config.KV) error {
	key := setting.Key
	if err := CheckSetting(h.Config, key); err != nil {
		return err
	}
	if err := h.CheckUpgrade(setting); err != nil || !slices.Contains(clusterSettings, key) {
		return err
	}
	return h.Gate.Check(h.Gate.Caller(x), router.Internal.On(router.Cluster), "changing "+key)
}

// try returns the errors that setting values would have, by key. It changes nothing.
func (h *SettingsHandler) try(values []config.KV) map[string]error {
	trial, errs := config.NewLive(*h.Config.Configured()), map[string]error{}
	SetEach(values, func(kv config.KV) error {
		known, _, err := trial.Set(kv.Key, kv.Value)
		if err == nil && !known {
			err = errors.New("brokers have no such setting")
		}
		if errs[kv.Key] = err; err == nil {
			delete(errs, kv.Key)
		}
		return err
	})
	return errs
}

// SetShared changes settings to their values in the cluster's metadata, and returns the keys of those that are invalid here.
func (h *SettingsHandler) SetShared(values []config.KV) (refused []string) {
	refused = SetEach(values, func(kv config.KV) error {
		if err := h.try([]config.KV{kv})[kv.Key]; err != nil {
			return err
		}
		if err := h.Change([]config.KV{kv}, "cluster"); err != nil {
			h.Logger.Error("cannot apply a setting of the cluster", "key", kv.Key, "err", err)
		}
		return nil
	})
	if len(refused) > 0 {
		h.Logger.Warn("settings of the cluster are ignored, because they are unknown here or contradict others", "keys", refused)
	}
	return refused
}

// execute changes settings of this broker for a request. If the request is decided, it leaves out the values that a
// later decision has replaced, because a slow broker may execute a request long after the tool has given up.
func (h *SettingsHandler) execute(x *remoting.Exchange, properties []config.Property, decided bool) (*remoting.Command, error) {
	if err := h.Sharing.Settings.Follow(h.SetShared); err != nil { // an older shared value must not follow this change
		h.Logger.Error("cannot save the settings of the cluster", "err", err)
	}
	h.Sharing.Settings.Lock()
	defer h.Sharing.Settings.Unlock()
	if decided {
		properties = h.Sharing.Settings.WithoutReplaced(properties)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	u := h.setLocked(properties, x.Conn.RemoteAddr())
	if len(u.changed) == 0 {
		return &remoting.Command{Code: protocol.Success, Remark: u.remark()}, nil
	}
	h.Version.Advance(h.Clock.Now(), 0)
	if err := h.Apply(u.keys()); err != nil {
		return nil, fmt.Errorf("apply the new settings: %w", err)
	}
	if path := h.Config.Load().Identity.ChangesPath; path != "" {
		if err := h.unsaved.Save(h.Inventory, path, u.changed); err != nil {
			return nil, fmt.Errorf("the new settings are in effect until the next restart, because they cannot be saved: %w", err)
		}
	}
	if brokerconfig.ChangesMappedAddress(u.keys()) { // the next command of a script starts a client
		ctx, cancel := context.WithTimeout(context.Background(), mappedWait)
		defer cancel()
		h.Registered(ctx)
	}
	byHand := h.RegisteredID() != protocol.MasterID && h.Config.Configured().Identity.Role != brokerconfig.Slave
	if h.ApplyRole() {
		if byHand {
			u.warnings = []string{promotedByHand}
			h.Logger.Warn(promotedByHand)
		}
		u.restart = slices.DeleteFunc(u.restart, func(key string) bool { return key == "brokerRole" || key == "brokerId" })
	}
	return &remoting.Command{Code: protocol.Success, Remark: u.remark()}, nil
}

// Change changes settings without saving them. from is for the log.
func (h *SettingsHandler) Change(changes []config.KV, from string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	u := h.setLocked(changes, from)
	if len(u.changed) == 0 {
		return nil
	}
	h.Version.Advance(h.Clock.Now(), 0)
	if err := h.Apply(u.keys()); err != nil {
		return err
	}
	h.ApplyRole()
	return nil
}

// settingsUpdate is the result of an update.
type settingsUpdate struct {
	changed  []config.KV
	restart  []string // keys of changed settings that take effect after a restart
	invalid  []string // errors
	warnings []string
}

func (u *settingsUpdate) keys() []string {
	keys := make([]string, 0, len(u.changed))
	for _, kv := range u.changed {
		keys = append(keys, kv.Key)
	}
	return keys
}

// remark returns the remark of the response.
func (u *settingsUpdate) remark() string {
	return protocol.SettingsRemark(u.invalid, u.restart, strings.Join(u.warnings, ", and "))
}

func (h *SettingsHandler) setLocked(properties []config.Property, addr string) (u settingsUpdate) {
	var accepted []string
	for _, p := range properties {
		if config.IsHidden(p.Key, p.Value) { // a tool has sent back what it has read
			continue
		}
		known, changed, err := h.Config.Set(p.Key, p.Value)
		if err == nil {
			accepted = append(accepted, p.Key)
		}
		switch {
		case err != nil:
			h.Logger.Warn("invalid setting ignored", "key", p.Key, "value", config.Shown(p.Key, p.Value), "addr", addr, "err", err)
			u.invalid = append(u.invalid, err.Error())
		case !known:
			h.Logger.Warn("unknown setting ignored", "key", p.Key, "addr", addr)
		case changed || h.unsaved.Has(p.Key) || h.Inherited.Claim(p.Key):
			restart := h.Config.Pending(p.Key)
			h.Logger.Info("setting changed", "key", p.Key, "value", config.Shown(p.Key, p.Value), "addr", addr, "restart", restart)
			u.changed = append(u.changed, config.KV{Key: p.Key, Value: strings.TrimSpace(p.Value)})
			if restart {
				u.restart = append(u.restart, p.Key)
			}
		case h.Config.Pending(p.Key): // it may have come from the cluster just before
			u.restart = append(u.restart, p.Key)
		}
	}
	h.Limits.Accept(accepted)
	u.warnings = h.unusedOf(accepted)
	return u
}

// unusedOf returns why some of the settings have no effect, or another value than they say.
func (h *SettingsHandler) unusedOf(keys []string) []string {
	var reasons []string
	for key, why := range h.Config.Configured().Unused() {
		if slices.Contains(keys, key) {
			reasons = append(reasons, key+" "+why)
		}
	}
	slices.Sort(reasons)
	return reasons
}

// undoneAtStart returns a text for each of some new values that raises a limit which a flag or a variable lowers again at the
// next start.
func (h *SettingsHandler) undoneAtStart(values []config.KV) (texts []string) {
	for _, kv := range values {
		pinned := h.pinnedValues([]string{kv.Key})[kv.Key]
		if isUndone(kv.Key, kv.Value, pinned) {
			texts = append(texts, fmt.Sprintf("a flag or variable of the server sets %s=%s again at the next start, so change it there too",
				kv.Key, *pinned))
		}
	}
	return texts
}

// isUndone reports whether a value raises a limit above pinned, which a flag or a variable sets at each start. pinned may be nil.
func isUndone(key, value string, pinned *string) bool {
	return pinned != nil && lossguard.KeepsMore(key, value, *pinned)
}
