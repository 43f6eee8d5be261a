// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package datasettings

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/migration"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const fileName = "dataSettings.json"

// Deps holds the dependencies of Settings. T is the configuration of a broker.
type Deps[T any] struct {
	Logger   *slog.Logger
	FS       vfs.FS
	Root     string // of the store
	Config   *config.Live[T]
	Defaults *T
	Format   *dataformat.Gate
	// Chosen has the keys that an operator has set, possibly to their defaults. Other values than the default count as chosen, too.
	Chosen []string
	// Unset has the keys that an operator has unset while the broker did not run. Their saved values are not used.
	Unset []string
	// Reopened is set if Config comes from an earlier broker of this process, and so has inherited values.
	Reopened bool
	// Decides is set for a master without controllers. Its removed settings return to their defaults at once.
	Decides bool
	// Seed has values to inherit if none are saved, such as those that the source of a mirror had when its group was found.
	Seed map[string]string

	// The following functions are not called by Open.

	Apply    func(keys []string) error // passes changed settings to the parts of the broker
	Announce func()                    // writes a record of the kind statelog.Settings
	Leads    func() bool               // reports whether the broker is the master
	Mirrors  func() bool               // reports whether the broker copies another cluster
	// Members returns a function for each other broker of the group that sends it a request.
	Members func() ([]Call, error)
}

// content is that of the file.
type content struct {
	Values  map[string]string `json:"values"` // those that differ from their defaults, and the mark config.DefaultsKey
	Own     []string          `json:"own,omitempty"`
	Removed []string          `json:"removed,omitempty"`
}

// Settings has the settings of a broker that belong to its data.
type Settings[T any] struct {
	d        Deps[T]
	keys     []string
	defaults map[string]string
	master   atomic.Pointer[state.Master]        // nil until the tables were copied
	left     atomic.Pointer[[]config.Difference] // after the last Adopt
	changed  chan struct{}                       // has an element after a change here, or at the master
	reopen   chan string                         // has the key of an inherited setting that is read at the start only

	mu           vsync.Mutex
	values       map[string]string // as last seen in Config
	own, removed map[string]bool
	saved        string // content of the file
	differing    faultlog.Fault
}

// Open gives the settings that are not own their saved values. It is called before anything reads them.
func Open[T any](d Deps[T]) *Settings[T] {
	s := &Settings[T]{d: d, changed: make(chan struct{}, 1), reopen: make(chan string, 1), own: map[string]bool{}, removed: map[string]bool{}}
	s.keys = slices.DeleteFunc(config.DataKeys(), func(key string) bool {
		return config.ScopeOf(key) == config.Layout || key == config.DefaultsKey
	})
	s.defaults, s.values = s.valuesIn(d.Defaults), s.valuesIn(d.Config.Configured())
	last := s.load()
	for key, value := range s.values {
		wasOwn, chosen, index := slices.Contains(last.Own, key), slices.Contains(d.Chosen, key), config.ScopeOf(key) == config.Index
		inherited, found := last.Values[key]
		given := value != s.defaults[key] && (wasOwn || !d.Reopened)
		if given || (chosen && !index) {
			s.own[key] = true
			continue
		}
		switch {
		case wasOwn && (d.Decides || chosen): // removed, or an index that the operator has switched off
		case slices.Contains(d.Unset, key):
		case found && inherited != s.defaults[key]:
			if !index && (wasOwn || slices.Contains(last.Removed, key)) {
				s.removed[key] = true
			}
			if s.setAtStart(key, inherited) {
				d.Logger.Info("a setting that is not set here keeps the value of the data", "key", key, "value", inherited)
			}
		}
	}
	s.values = s.valuesIn(d.Config.Configured())
	s.saveLocked()
	return s
}

// setAtStart changes a setting before anything has read it, and reports whether the value is valid.
func (s *Settings[T]) setAtStart(key, value string) bool {
	err := s.d.Config.Update(func(c *T) error { _, err := config.Set(c, key, value); return err })
	if err != nil {
		s.d.Logger.Warn("cannot inherit a setting of the data", "key", key, "err", err)
	}
	return err == nil
}

func (s *Settings[T]) valuesIn(cfg *T) map[string]string {
	values := make(map[string]string, len(s.keys))
	for _, key := range s.keys {
		if value, known := config.Get(cfg, key); known {
			values[key] = value
		}
	}
	return values
}

func pathIn(root string) string { return filepath.Join(root, "config", fileName) }

func (s *Settings[T]) path() string { return pathIn(s.d.Root) }

func encode(c content) []byte { return javajson.Marshal(&c, javajson.Standard) }

func (s *Settings[T]) load() (c content) {
	_, err := statefile.Peek(s.d.FS, s.path(), func(b []byte) error { c, s.saved = content{}, string(b); return javajson.Unmarshal(b, &c) })
	switch {
	case err == nil:
		return c
	case !errors.Is(err, fs.ErrNotExist):
		s.d.Logger.Warn("the inherited settings are lost until this broker copies a master: check 'goddard config get'", "err", err)
	}
	return content{Values: s.withOwnDefaults(s.d.Seed)}
}

func (s *Settings[T]) contentLocked() content {
	c := content{Values: maps.Clone(s.values), Own: slices.Sorted(maps.Keys(s.own)), Removed: slices.Sorted(maps.Keys(s.removed))}
	maps.DeleteFunc(c.Values, func(key, value string) bool { return value == s.defaults[key] })
	c.Values[config.DefaultsKey] = config.SafeDefaults
	return c
}

// saveLocked writes the file if it has changed. A failure is only logged, because a broker with a full disk must start. The next call tries again.
func (s *Settings[T]) saveLocked() {
	b := encode(s.contentLocked())
	if string(b) == s.saved {
		return
	}
	err := vfs.CreateDir(s.d.FS, filepath.Dir(s.path()))
	for range 2 { // the second write puts the change into the file's backup: a lost file must not shorten the retention
		if err == nil {
			err = statefile.Write(s.d.FS, s.path(), b)
		}
	}
	if err != nil {
		s.d.Logger.Warn("cannot save the inherited settings: after a restart, this broker may lack them until it copies a master", "err", err)
		return
	}
	s.saved = string(b)
}

// update calls change with the lock held, and saves the result. Before that, settings that others have changed become own.
func (s *Settings[T]) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, value := range s.valuesIn(s.d.Config.Configured()) {
		if value != s.values[key] {
			s.values[key], s.own[key] = value, true
			delete(s.removed, key)
		}
	}
	change()
	s.saveLocked()
}

// current returns the present content of the file.
func (s *Settings[T]) current() (c content) {
	s.update(func() { c = s.contentLocked() })
	return c
}

// setLocked changes an inherited setting, and reports whether it has another value now. DataDifferences names a value that is invalid here.
func (s *Settings[T]) setLocked(key, value, why string) bool {
	if _, changed, err := s.d.Config.Set(key, value); err != nil || !changed {
		return false
	}
	if s.values[key], _ = config.Get(s.d.Config.Configured(), key); s.values[key] == s.defaults[key] {
		delete(s.removed, key)
	}
	s.d.Logger.Info("setting changed", "key", key, "value", value, "reason", why, "restart", s.d.Config.Pending(key))
	if err := s.d.Apply([]string{key}); err != nil {
		s.d.Logger.Error("cannot apply an inherited setting", "key", key, "err", err)
	}
	return true
}

// ErrReopen means that the log must not be copied before the broker is opened again, see AwaitReopen.
var ErrReopen = errors.New("the broker is opened again with the settings of its master")

// Adopt takes over the settings of the master, by key. The error is ErrReopen.
func (s *Settings[T]) Adopt(master map[string]string) (err error) {
	if s.d.Leads() { // a late response
		return nil
	}
	if checks, found := master[migration.CheckLimit]; found {
		master = maps.Clone(master)
		master[migration.CheckLimit] = migration.ChecksBeforeMove(checks)
	}
	master = s.withOwnDefaults(master)
	mirrors := s.d.Mirrors()
	s.update(func() {
		for _, key := range s.keys {
			value, take := s.inheritedLocked(key, master, mirrors)
			changed := take && value != s.values[key] && s.setLocked(key, value, "inherited from the master")
			if (changed || take && config.ScopeOf(key) == config.Index) && s.d.Config.Pending(key) {
				err = ErrReopen
				select {
				case s.reopen <- key:
				default:
				}
			}
		}
		left := config.DataDifferences(master, s.valuesIn(s.d.Config.Load()))
		if s.left.Store(&left); len(left) > 0 && err == nil {
			s.differing.FailedBecause(s.d.Logger, slog.LevelWarn, "this broker would not behave as its master does if it took over", differenceError(left))
		}
	})
	return err
}

// inheritedLocked returns the value that a setting gets from a master, and whether it gets one.
func (s *Settings[T]) inheritedLocked(key string, master map[string]string, mirrors bool) (value string, take bool) {
	value, found := master[key]
	switch {
	case config.ScopeOf(key) == config.Index:
		// The setting is enableLmq or enableMultiDispatch. If it is on at the master, switch it on even against this
		// broker's own setting. The broker needs it to build its queues from the copied log.
		return value, value == "true"
	case !found || s.own[key]:
		return "", false
	case slices.Contains(config.StorageLimits, key) && !mirrors && !config.Covers(key, value, s.defaults[key]) && !config.Covers(key, value, s.values[key]):
		// The master has a low storage limit, which makes a broker delete old messages. The operator who has set it may
		// not want to delete messages on the replicas too. So a replica goes down only as far as the default.
		//
		// For example, the master has a fileReservedTime of 24 hours, and the default is 72 hours:
		//   - A replica that has used 100 hours so far goes down to 72 hours.
		//   - A replica that has used 48 hours, say from a flag that was removed since, keeps its 48 hours.
		//   - A mirror is not a replica, so it inherits the 24 hours like any other setting.
		return s.defaults[key], config.Covers(key, s.values[key], s.defaults[key])
	}
	return value, true
}

// Changed is called after settings of the broker have changed. It does not block.
func (s *Settings[T]) Changed(keys []string) {
	if slices.ContainsFunc(keys, config.OfData) {
		background.Notify(s.changed)
	}
}

// Chosen reports whether an operator has set a setting: for this broker, or to another value than the default for a
// master from which this broker has inherited it.
func (s *Settings[T]) Chosen(key string) bool {
	value, _ := config.Get(s.d.Config.Configured(), key)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.own[key] || value != s.defaults[key]
}

// Claim is called when an operator gives a setting the value that it has already. A retention time then becomes a
// promise to delete, see Chosen. Claim reports whether the setting has become an own one for this reason.
func (s *Settings[T]) Claim(key string) (claimed bool) {
	if key != "fileReservedTime" {
		return false
	}
	s.update(func() {
		claimed = !s.own[key]
		s.own[key] = true
		delete(s.removed, key)
	})
	return claimed
}

// Disown is called after an operator has unset settings. Those that have their defaults now are inherited again,
// unless the broker's flags or file choose the default.
func (s *Settings[T]) Disown(keys, chosen []string) {
	s.update(func() {
		for _, key := range keys {
			if s.values[key] == s.defaults[key] && !slices.Contains(chosen, key) {
				delete(s.own, key)
			}
		}
	})
	s.Changed(keys)
}

// AwaitReopen blocks until a setting was inherited that is read at the start only, and returns its key. It returns "" when ctx ends.
func (s *Settings[T]) AwaitReopen(ctx context.Context) (key string) {
	select {
	case key = <-s.reopen:
	case <-ctx.Done():
	}
	return key
}
