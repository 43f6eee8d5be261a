// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

// Settings for all brokers of the cluster, or of one broker group. Each broker, master or slave, treats a new value like a request that
// changes the setting: it saves the value in its file of changes. So the settings keep their order of precedence at a start.

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ownSettings tell brokers apart, so they are never shared.
var ownSettings = []string{
	"brokerClusterName", "brokerName", "brokerId", "brokerRole", "brokerIP1", "brokerIP2", "mappedHost", "mappedPort", "brokerElectionPriority",
	"namesrvAddr", "controllerAddr", "haMasterAddress", "enableControllerMode",
}

// Shareable reports whether a setting can have one value for several brokers. Passwords cannot: clients may read the metadata.
func Shareable(key string) bool {
	return !slices.Contains(ownSettings, key) && config.Shown(key, "x") == "x"
}

// mayPublish reports whether a value may be written to the shared metadata. A URL with a password may not.
func mayPublish(key, value string) bool {
	return Shareable(key) && !config.HasSecret(config.KV{Key: key, Value: value})
}

// SettingsDeps holds the dependencies of Settings.
type SettingsDeps struct {
	Logger         *slog.Logger
	Store          *metadata.Store
	Cluster, Group string // names of the broker
	Controlled     bool   // see Deps
	FS             vfs.FS
	ChangesPath    string // see config.SaveChanges; "": changes are not saved
	// Pinned are the settings in flags and environment. They override the file of changes at a start, so a shared value is only saved.
	Pinned []string
	// Refused reports whether requests cannot change a setting.
	Refused func(key string) bool
	// Original returns the values that settings have without changes by requests. It may read files.
	Original func(keys []string) ([]config.KV, error)
	// Discarded is called after settings have returned to these values.
	Discarded func(keys []string)
}

// Settings keeps the settings of a broker the same as in the metadata.
type Settings struct {
	d SettingsDeps

	// Mutex is held while the file of changes is read or written, also by requests.
	vsync.Mutex
	seen map[string]metadata.Setting // the shared values that the broker has dealt with; nil: not read yet
}

// NewSettings returns Settings.
func NewSettings(d SettingsDeps) *Settings { return &Settings{d: d} }

// seenPath is the file with the values in seen, as lines KEY=RESET:VALUE.
func (s *Settings) seenPath() string {
	return strings.TrimSuffix(s.d.ChangesPath, ".properties") + "-shared.properties"
}

// readLocked returns the saved changes of the broker.
func (s *Settings) readLocked() (kept map[string]string, err error) {
	read := func(path string) (map[string]string, error) {
		values := map[string]string{}
		if s.d.ChangesPath == "" {
			return values, nil
		}
		layer, err := config.LoadChanges(s.d.FS, path)
		for _, set := range layer.Settings {
			values[set.Key] = set.Value
		}
		return values, err
	}
	if s.seen == nil {
		lines, err := read(s.seenPath())
		if err != nil {
			return nil, err
		}
		s.seen = map[string]metadata.Setting{}
		for key, line := range lines {
			reset, value, _ := strings.Cut(line, ":")
			s.seen[key] = metadata.Setting{Value: value, Reset: reset}
		}
	}
	return read(s.d.ChangesPath)
}

// desired returns the shared values for this broker.
func (s *Settings) desired() map[string]metadata.Setting {
	values := map[string]metadata.Setting{}
	for _, e := range s.d.Store.List(metadata.Settings) {
		key, ofGroup := strings.CutPrefix(e.Key, s.d.Group+"/")
		_, found := values[key]
		var v metadata.Setting
		if (ofGroup || !found) && !strings.Contains(key, "/") && Shareable(key) && !s.d.Refused(key) && e.Decode(&v) == nil {
			values[key] = v
		}
	}
	return values
}

// WithoutReplaced returns the properties of a decided change, except those that were changed again or unset since.
func (s *Settings) WithoutReplaced(properties []config.Property) []config.Property {
	desired := s.desired()
	return slices.DeleteFunc(slices.Clone(properties), func(p config.Property) bool {
		if shared, found := desired[p.Key]; found {
			return shared.Value != strings.TrimSpace(p.Value)
		}
		return s.isUnset(p.Key)
	})
}

// Follow passes the shared values that are new to set, and saves them. set changes the settings of the broker, and returns the keys of those
// that it has not accepted. A broker without controllers has shared values only from a backup, and they replace none of its own.
func (s *Settings) Follow(set func([]config.KV) (refused []string)) error {
	s.Lock()
	defer s.Unlock()
	return errors.Join(s.followUnsetsLocked(set), s.followValuesLocked(set))
}

func (s *Settings) followValuesLocked(set func([]config.KV) (refused []string)) error {
	desired := s.desired()
	if len(desired) == 0 {
		return nil
	}
	kept, err := s.readLocked()
	if err != nil {
		return err
	}
	var changes, seen []config.KV
	for _, key := range slices.Sorted(maps.Keys(desired)) {
		next := desired[key]
		last, known := s.seen[key]
		own, saved := kept[key]
		if known && last == next && (saved || s.d.ChangesPath == "") {
			continue
		}
		seen = append(seen, config.KV{Key: key, Value: next.Reset + ":" + next.Value})
		if overrides := saved && own != next.Value && (!known || own != last.Value); overrides && (!s.d.Controlled || next.Reset == "" || next.Reset == last.Reset) {
			s.d.Logger.Warn("this broker keeps its own value of a setting, which differs from the shared one", "key", key, "value", own, "shared", next.Value)
			continue
		}
		changes = append(changes, config.KV{Key: key, Value: next.Value})
	}
	if len(seen) == 0 {
		return nil
	}
	refused := set(slices.DeleteFunc(slices.Clone(changes), func(kv config.KV) bool { return slices.Contains(s.d.Pinned, kv.Key) }))
	if s.d.ChangesPath != "" {
		changes = slices.DeleteFunc(changes, func(kv config.KV) bool { return slices.Contains(refused, kv.Key) })
		if err := config.SaveChanges(s.d.FS, s.d.ChangesPath, changes); err != nil {
			return err
		}
		if err := config.SaveChanges(s.d.FS, s.seenPath(), seen); err != nil {
			return err
		}
	}
	maps.Copy(s.seen, desired)
	return nil
}

// List returns the shared values, and the saved changes of this broker that differ from them.
func (s *Settings) List() (list protocol.SharedSettings, err error) {
	s.Lock()
	kept, err := s.readLocked()
	s.Unlock()
	maps.DeleteFunc(kept, func(key, value string) bool { return !mayPublish(key, value) || s.d.Refused(key) })
	if !s.d.Controlled || !s.d.Store.Shared() {
		return protocol.SharedSettings{Cluster: kept}, err
	}
	list = protocol.SharedSettings{Cluster: map[string]string{}, Own: kept}
	for _, e := range s.d.Store.List(metadata.Settings) {
		var v metadata.Setting
		if !strings.Contains(e.Key, "/") && e.Decode(&v) == nil {
			if list.Cluster[e.Key] = v.Value; kept[e.Key] == v.Value {
				delete(kept, e.Key)
			}
		}
	}
	return list, err
}

// Unshared returns the settings that requests have changed, if the metadata does not have them.
func (s *Settings) Unshared() (map[string]string, error) {
	if s.d.Controlled && s.d.Store.Shared() {
		return nil, nil
	}
	list, err := s.List()
	return list.Cluster, err
}

// Run calls Follow after each change of the shared settings, until ctx ends.
func (s *Settings) Run(ctx context.Context, set func([]config.KV) (refused []string)) error {
	watcher := s.d.Store.Watch(metadata.Settings)
	defer watcher.Close()
	var fault faultlog.Fault
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-watcher.C:
		case <-retry:
		}
		watcher.Take()
		if err := s.Follow(set); err != nil {
			fault.FailedBecause(s.d.Logger, slog.LevelError, "cannot follow the settings of the cluster, retrying", err)
			retry = time.After(retryPause)
		}
	}
}

// Ops returns the changes that give settings a value on all brokers. With reset, this also applies to brokers and broker groups with a value
// of their own.
func (s *Settings) Ops(values []config.KV, reset bool) (ops []metadata.Op) {
	for _, kv := range values {
		next := metadata.Setting{Value: kv.Value, Reset: rand.Text()[:10]}
		if !reset {
			var old metadata.Setting
			if e, exists := s.d.Store.Get(metadata.Settings, kv.Key); exists {
				_ = e.Decode(&old) // an invalid value is replaced
			}
			next.Reset = old.Reset
		}
		ops = append(ops, metadata.Put(metadata.Settings, kv.Key, next))
		for _, e := range s.d.Store.List(metadata.Settings) {
			if reset && strings.HasSuffix(e.Key, "/"+kv.Key) {
				ops = append(ops, metadata.Drop(metadata.Settings, e.Key))
			}
		}
	}
	return ops
}

// Define has settings decided for all brokers, or with ownGroup for those of this broker group. It also replaces values that single brokers
// have. Errors are those of Master.Define.
func (s *Settings) Define(ctx context.Context, values []config.KV, ownGroup bool) (Decision, error) {
	if !s.d.Controlled || !s.d.Store.Shared() || slices.ContainsFunc(values, func(kv config.KV) bool { return !mayPublish(kv.Key, kv.Value) }) {
		return Decision{}, ErrLocal
	}
	if err := s.d.Store.Sync(ctx); err != nil {
		return Decision{}, err
	}
	groups, uniform := brokerGroups(s.d.Store, s.d.Cluster, s.d.Group)
	if ownGroup {
		groups, values = []string{s.d.Group}, slices.Clone(values)
		for i := range values {
			values[i].Key = s.d.Group + "/" + values[i].Key
		}
	} else if !uniform {
		return Decision{}, ErrLocal
	}
	_, err := s.d.Store.Change(ctx, s.Ops(values, true)...)
	return Decision{s.d.Store.Position(), groups}, err
}

// Import gives controllers the shared values that this master had from earlier ones. If the broker group shares metadata for the first time, it
// gives them all saved changes of this master. The values apply to its broker group. One that all groups have becomes that of the cluster.
func (s *Settings) Import(ctx context.Context, first bool) error {
	s.Lock()
	kept, err := s.readLocked()
	if err != nil {
		s.Unlock()
		return err
	}
	for key, last := range s.seen {
		kept[key] = last.Value
	}
	maps.DeleteFunc(kept, func(key, value string) bool {
		if strings.HasPrefix(key, unsetPrefix) || len(s.newUnsetsLocked()[key]) > 0 {
			return true
		}
		_, shared := s.seen[key]
		return !shared && (!first || slices.Contains(s.d.Pinned, key)) || !mayPublish(key, value) || s.d.Refused(key)
	})
	s.Unlock()
	if len(kept) == 0 {
		return nil
	}
	for {
		all, uniform := brokerGroups(s.d.Store, s.d.Cluster, s.d.Group)
		var ops []metadata.Op
		for key, value := range kept {
			ops = append(ops, s.importOps(key, metadata.Setting{Value: value}, all, uniform && key != "brokerPermission")...)
		}
		if _, err := s.d.Store.Change(ctx, ops...); !errors.Is(err, metadata.ErrConflict) {
			return err
		}
	}
}

// importOps returns the changes that import one setting. They depend on the entries of all groups, and fail if one of these has changed.
func (s *Settings) importOps(key string, v metadata.Setting, all []string, mayBeCommon bool) []metadata.Op {
	_, ofCluster := s.d.Store.Get(metadata.Settings, key)
	if own, _ := s.d.Store.Get(metadata.Settings, s.d.Group+"/"+key); ofCluster || own.Revision != 0 {
		return nil // Follow reports a difference
	}
	common := []metadata.Op{metadata.Put(metadata.Settings, key, v).If(0)}
	separate := []metadata.Op{metadata.Put(metadata.Settings, s.d.Group+"/"+key, v).If(0)}
	for _, g := range all {
		if g == s.d.Group {
			continue
		}
		var other metadata.Setting
		e, exists := s.d.Store.Get(metadata.Settings, g+"/"+key)
		mayBeCommon = mayBeCommon && exists && e.Decode(&other) == nil && other == v
		common = append(common, metadata.Drop(metadata.Settings, g+"/"+key).If(e.Revision))
		separate = append(separate, metadata.Check(metadata.Settings, g+"/"+key).If(e.Revision))
	}
	if mayBeCommon {
		return common
	}
	return separate
}
