// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"context"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// followInterval is how often a replica looks for the values that its master keeps.
	followInterval = 5 * time.Second
	// assessInterval is how often a Keeper asks whether the lower limits would still remove unread messages.
	assessInterval = time.Minute
)

// keptFact has the Settings that the master keeps in force. It exists only while there are any.
var keptFact = learnt.Key{Kind: learnt.KeptLimits}

// KeeperDeps holds the dependencies of a Keeper.
type KeeperDeps struct {
	Logger *slog.Logger
	FS     vfs.FS
	Root   string // of the store
	// Refuses returns Config.Refuse.
	Refuses func() bool
	// Configured returns the values that the broker was given.
	Configured func() Settings
	// Enforce makes the broker run with no value that keeps less than that in least, also after later changes.
	Enforce func(least Settings)
	// LimitsWith returns the limits that the broker would have after such a call.
	LimitsWith func(least Settings) Limits
}

// Facts is the part of learnt.Table that a Keeper needs.
type Facts interface {
	Get(learnt.Key) (string, bool)
	Set(learnt.Key, string)
	Delete(learnt.Key)
}

// Kept describes the old values that stay in force.
type Kept struct {
	// Settings has the configured values that do not apply, as KEY=VALUE with spaces between them.
	Settings string
	// Command has the arguments of the command that sets the configured values, without its flags.
	Command string
}

// Keeper covers the limits that get lower without a request, so that there is nobody to refuse: at a start, or when a
// setting was removed from all brokers of a group. It keeps the old values in force until the Guard would accept the new
// ones, or until a request sets them. The broker calls OpenKeeper, Component, Begin and Run in this order. The other methods
// may be called concurrently.
type Keeper struct {
	d       KeeperDeps
	facts   Facts
	guard   *Guard
	changed chan struct{}
	// informed is true once the broker has the progress of all groups.
	informed, leads atomic.Bool
	least           atomic.Pointer[Settings] // is the last argument of Enforce
	kept            atomic.Pointer[Kept]

	// Only Begin and Run use these fields.
	saved     Settings
	saveFault faultlog.Fault

	mu vsync.Mutex // KeeperDeps.Configured must not be called while it is held.
	// accepted has the values that have last passed. A missing one is taken from the settings.
	accepted Settings
	// ofMaster is the content of keptFact at a replica, and fact its text.
	ofMaster Settings
	fact     string
	accepts  int // counts the calls of Accept
}

// OpenKeeper enforces the values of the last run, except for the keys in decided, which the cluster has changed since. It
// must be called before anything uses the limits.
func OpenKeeper(d KeeperDeps, decided []string) *Keeper {
	k := &Keeper{d: d, changed: make(chan struct{}, 1)}
	// Without a readable file, no limit counts as lowered.
	_, _ = statefile.Peek(d.FS, k.path(), func(b []byte) error {
		var f limitsFile
		err := javajson.Unmarshal(b, &f)
		if err == nil {
			k.saved = f.settings()
		}
		return err
	})
	k.accepted = k.saved.without(decided)
	k.enforceLocked()
	return k
}

func (k *Keeper) path() string { return filepath.Join(k.d.Root, "config", "limits.json") }

// Component returns the entry for the list of the broker's stateful parts.
func (k *Keeper) Component(facts Facts) state.Component {
	k.facts = facts
	inform := func(context.Context) error {
		k.informed.Store(true)
		k.Changed()
		return nil
	}
	return state.Component{
		Name:     "limits in force",
		Lead:     k.lead,
		Run:      inform,
		CaughtUp: func(ctx context.Context, _ state.Master) error { return inform(ctx) },
	}
}

// lead takes over the values that the last master has kept.
func (k *Keeper) lead() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.followLocked()
	k.informed.Store(false)
	k.leads.Store(true)
	k.accepted = k.accepted.raisedTo(k.ofMaster)
	k.ofMaster = nil
	k.accepts++
	k.enforceLocked()
	return nil
}

// followLocked reads the values that the master keeps.
func (k *Keeper) followLocked() {
	fact, _ := k.facts.Get(keptFact)
	if fact == k.fact || k.leads.Load() {
		return
	}
	k.fact = fact
	k.ofMaster = nil
	_ = javajson.Unmarshal([]byte(fact), &k.ofMaster) // An empty text has no values.
}

func (k *Keeper) enforceLocked() {
	least := k.accepted.raisedTo(k.ofMaster)
	if last := k.least.Swap(&least); last == nil || !maps.Equal(*last, least) {
		k.d.Enforce(least)
	}
}

// Begin is called when the store is open. It warns of the limits that are below their floors, and of those that apply
// although they were lowered.
func (k *Keeper) Begin(guard *Guard, emptyLog bool) {
	k.guard = guard
	now := k.d.LimitsWith(nil)
	if lowered := now.below(k.d.LimitsWith(k.saved)); len(lowered) > 0 && !emptyLog && !k.d.Refuses() {
		k.d.Logger.Warn("a limit is lower than in the last run, and messages beyond it are removed even if they are unread",
			"limits", loweredText(lowered))
	}
	if tooLow := now.tooLow(); len(tooLow) > 0 {
		k.d.Logger.Warn("a limit is so low that it will remove unread messages: raise it", "limits", floorText(tooLow))
	}
	if emptyLog {
		k.Accept(Keys())
	}
	k.refresh()
	k.save()
}

// TimeMayBeChosen reports whether a RetentionTime that an operator has set applies to unread messages.
func (k *Keeper) TimeMayBeChosen() bool {
	return (*k.least.Load())[TimeChosen] != "false" || !k.d.Refuses()
}

// Kept returns the old values that stay in force, or nil. It does not block.
func (k *Keeper) Kept() *Kept { return k.kept.Load() }

// Accept lets the configured values of some settings apply. It is called after a change of them was checked and made, even
// if none has got another value.
func (k *Keeper) Accept(keys []string) {
	if !slices.ContainsFunc(keys, IsLimit) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.accepted = k.accepted.without(keys)
	k.ofMaster = k.ofMaster.without(keys)
	k.accepts++
	k.enforceLocked()
	k.Changed()
}

// Changed must be called after settings have changed. It does not block.
func (k *Keeper) Changed() { background.Notify(k.changed) }

// Run accepts lower limits as soon as they would remove nothing, and saves the values in force. It returns when ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	var next time.Time // is the time of the next assessment
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-k.changed:
			next = time.Time{}
		case <-time.After(sleep.UntilBeat(followInterval)):
		}
		configured, kept := k.refresh()
		if ctx.Err() == nil && k.informed.Load() && !time.Now().Before(next) {
			k.assess(configured, kept)
			next = time.Now().Add(assessInterval)
		}
		k.save()
	}
	return nil
}

// refresh accepts the configured values that keep no less. It returns all configured values, and the old ones that stay.
func (k *Keeper) refresh() (configured, kept Settings) {
	for {
		k.mu.Lock()
		accepts := k.accepts
		k.mu.Unlock()
		configured = k.d.Configured()
		k.mu.Lock()
		if accepts == k.accepts { // Otherwise configured may have the value from before a forced change.
			break
		}
		k.mu.Unlock()
	}
	defer k.mu.Unlock()
	if k.d.Refuses() {
		kept = k.accepted.above(configured)
	}
	k.accepted = configured.raisedTo(kept)
	k.followLocked()
	k.enforceLocked()
	return configured, kept
}

// assess accepts each limit whose configured values the Guard would accept, and reports the others.
func (k *Keeper) assess(configured, kept Settings) {
	var keys, reasons []string
	for _, limit := range slices.Sorted(maps.Keys(settingsOf)) {
		lowered := kept.keysOf(limit)
		if len(lowered) == 0 {
			continue
		}
		rest := kept.without(lowered)
		if reason := k.guard.objection(k.d.LimitsWith(kept), k.d.LimitsWith(rest)); reason != "" {
			keys = append(keys, lowered...)
			reasons = append(reasons, reason)
		} else if k.release(lowered, configured) {
			kept = rest
			k.d.Logger.Info("settings that keep less apply, because they remove no unread message", "keys", lowered)
		}
	}
	if len(keys) == 0 {
		k.kept.Store(nil)
		k.facts.Delete(keptFact)
		return
	}
	k.facts.Set(keptFact, string(javajson.Marshal(kept, javajson.Standard)))
	report := &Kept{Settings: assignments(keys, configured), Command: forcingCommand(keys, configured)}
	if last := k.kept.Swap(report); last == nil || last.Command != report.Command {
		k.d.Logger.Warn("a lower limit in the settings is not applied: correct it, or force it as 'goddard status' shows",
			"settings", report.Settings, "reason", strings.Join(reasons, "; "), events.Health.Attr())
	}
}

// release accepts the values of some keys that were assessed, unless they have changed since.
func (k *Keeper) release(keys []string, assessed Settings) bool {
	if !maps.Equal(k.d.Configured(), assessed) {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.accepted = k.accepted.without(keys)
	k.enforceLocked()
	k.Changed()
	return true
}

func assignments(keys []string, values Settings) string {
	var parts []string
	for _, key := range keys {
		parts = append(parts, key+"="+values[key])
	}
	return strings.Join(parts, " ")
}

// forcingCommand returns the arguments of the command that gives some settings their configured values.
func forcingCommand(keys []string, configured Settings) string {
	if slices.Contains(keys, RetentionTime) && configured[TimeChosen] == "false" { // To set it would remove more.
		return "config unset " + RetentionTime
	}
	return "config set " + assignments(keys, configured)
}

// save records the accepted values for the next run. A failure is only logged, because a broker with a full disk must work.
func (k *Keeper) save() {
	k.mu.Lock()
	accepted := k.accepted
	k.mu.Unlock()
	if maps.Equal(accepted, k.saved) {
		return
	}
	if err := statefile.Write(k.d.FS, k.path(), javajson.Marshal(&limitsFile{Settings: accepted}, javajson.Standard)); err != nil {
		k.saveFault.Failed(k.d.Logger, slog.LevelWarn, "cannot save the limits, so the next start may not notice a lower one", "err", err)
		return
	}
	k.saved = accepted
}

// objection returns why a change of the broker's limits would need force, or "".
func (g *Guard) objection(before, after Limits) string {
	p := g.planLimits(before, after)
	c := counter{plan: p, d: &g.d, result: &protocol.Assessment{Lowered: p.lowered}, now: g.d.Store.Now()}
	if len(p.lowered) == 0 {
		return ""
	}
	c.count()
	// Only a master has a forecast.
	if c.result.Harms() == 0 && p.lessRoom && c.forecast == nil && g.d.Store.UsedPercent() >= after.Disk.Percent() {
		return "with " + loweredText(p.lowered) + ", backlogs may not fit"
	}
	return costText(c.result)
}
