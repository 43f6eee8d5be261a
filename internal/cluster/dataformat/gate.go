// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dataformat

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/vsync"
)

// Member is another broker of the broker group.
type Member struct {
	Addr   string
	Format int // the highest that it understands; 0: unknown, because it was not heard of
}

// Options configures a Gate.
type Options struct {
	FS     vfs.FS
	Root   string       // directory of the store
	Logger *slog.Logger // nil: none
	// Members returns the other brokers of the group. It may block for some seconds.
	Members func() ([]Member, error)
	// Complete is set if Members also returns the brokers that do not run, as controllers do. Otherwise the Gate remembers older peers
	// for some time after they have disconnected.
	Complete bool
	// HadPeers is set if the directory shows that the broker has belonged to a group of several.
	HadPeers bool
	Now      func() time.Time // nil: time.Now
}

// ErrNotAll is returned by Require while a member may not understand a format.
var ErrNotAll = errors.New("not all brokers of the group are known to understand it")

// ErrNotFinished is returned by Require while the previous version must be able to run again.
var ErrNotFinished = errors.New("the upgrade is not finished: run 'goddard cluster upgrade finish'")

// askPause is how long Require repeats a refusal without asking the members again.
const askPause = time.Second

// Gate holds the stored format of a broker, and decides when it may rise. The caller must have locked the directory.
type Gate struct {
	o      Options
	stored atomic.Int64
	// directory and finished change under mu. See Directory and Finished.
	directory, finished atomic.Int64

	asking  vsync.Mutex // held by Require, before mu
	refusal refusal

	mu    vsync.Mutex    // held while the format rises, so that no older peer connects meanwhile
	peers map[int]*peers // by the format that they may keep the directory from reaching
	// followed is the address in the last call of Follow, and retired the address in the last call of RetireMaster.
	followed, retired string
	mirrors           map[string]olderMirror // by host
}

// refusal is the last error of Require.
type refusal struct {
	version int
	at      time.Time
	err     error
}

// Open reads the format of a directory. The error wraps ErrNewer if this binary must not use the directory.
func Open(o Options) (*Gate, error) {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Now == nil {
		o.Now = time.Now
	}
	directory, version, err := read(o.FS, o.Root)
	if err != nil {
		return nil, err
	}
	g := &Gate{o: o, peers: map[int]*peers{}, mirrors: map[string]olderMirror{}}
	g.directory.Store(int64(directory))
	g.stored.Store(int64(version))
	for _, higher := range []int{Reversible, Full, V10, V11} {
		if higher > version {
			g.peers[higher] = openPeers(&g.o, higher)
		}
	}
	return g, nil
}

// Stored returns the format of the records in the directory, which all members must understand.
func (g *Gate) Stored() int { return int(g.stored.Load()) }

// Directory returns the format that a binary must understand to open the directory. It is at least Stored.
func (g *Gate) Directory() int { return int(g.directory.Load()) }

// MarkLocal is called before files of a format are written that no other broker reads. Older binaries refuse the directory from then on,
// but older members remain in the group.
func (g *Gate) MarkLocal(version int) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if version <= g.Directory() {
		return nil
	}
	if err := g.checkFinished(version); err != nil {
		return err
	}
	return g.writeLocked(version, g.Stored())
}

func (g *Gate) writeLocked(directory, records int) error {
	if err := write(g.o.FS, g.o.Root, directory, records); err != nil {
		return err
	}
	g.directory.Store(int64(directory))
	g.stored.Store(int64(records))
	return nil
}

// Finished returns the highest format to which Require may raise the directory.
func (g *Gate) Finished() int {
	finished := max(int(g.finished.Load()), g.Directory())
	if finished > Reversible {
		return max(finished, V10)
	}
	return Reversible
}

// Finish lets Require raise the directory to a format, until the process ends.
func (g *Gate) Finish(version int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.finished.Store(int64(max(min(version, Current), g.Finished())))
}

func (g *Gate) checkFinished(version int) error {
	if version > g.Finished() {
		return fmt.Errorf("data format %d is needed, but %w", version, ErrNotFinished)
	}
	return nil
}

// Allows reports whether records of a format may be written. It does not block. If it returns false, call Require.
func (g *Gate) Allows(version int) bool { return g.Stored() >= version }

// Require is called by a master before it writes records of a format. It returns nil when all members understand the format and the
// directory is marked with it, and from then on without blocking. Until then it asks the members, at most once a second, and the error
// names those to upgrade. Above Finished, the error wraps ErrNotFinished and Require does not block.
func (g *Gate) Require(version int) error {
	if g.Allows(version) {
		return nil
	}
	if err := g.checkFinished(version); err != nil {
		return err
	}
	g.asking.Lock()
	defer g.asking.Unlock()
	if g.Allows(version) {
		return nil
	}
	if r := &g.refusal; r.version == version && g.o.Now().Sub(r.at) < askPause {
		return r.err
	}
	err := g.FinishAndRaise(version)
	g.refusal = refusal{version, g.o.Now(), err}
	return err
}

// Possible reports whether Require would succeed. It may block, and raises nothing.
func (g *Gate) Possible(version int) bool {
	if g.Allows(version) {
		return true
	}
	if g.checkFinished(version) != nil {
		return false
	}
	if g.allUnderstand(version) {
		return true
	}
	members, err := g.o.Members()
	g.mu.Lock()
	defer g.mu.Unlock()
	return err == nil && len(g.blockersLocked(members, version)) == 0
}

// allUnderstand reports whether every broker that can be a member understands a format. Above Base the group has no Java
// broker, and CheckRelease refuses each release that lacks V10.
func (g *Gate) allUnderstand(version int) bool { return g.Stored() > Base && version <= V10 }

// FinishAndRaise is like Require for a master that finishes the upgrade. After an error, nothing has changed.
func (g *Gate) FinishAndRaise(version int) error {
	if g.Allows(version) || g.allUnderstand(version) {
		return g.Raise(version)
	}
	members, err := g.o.Members()
	if err != nil {
		return fmt.Errorf("data format %d is needed, but %w: %w", version, ErrNotAll, err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if found := g.blockersLocked(members, version); len(found) > 0 {
		return fmt.Errorf("data format %d is needed, but %w: %s", version, ErrNotAll, found)
	}
	return g.raiseLocked(version)
}

// Raise is called by a replica before it stores records of a format that its master has written. It returns when the directory is
// marked.
func (g *Gate) Raise(version int) error {
	if g.Allows(version) {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.raiseLocked(version)
}

func (g *Gate) raiseLocked(version int) error {
	if g.Allows(version) {
		return nil
	}
	if version > Current {
		return fmt.Errorf("the group uses data format %d, and this binary understands formats up to %d: upgrade this server", version, Current)
	}
	g.savePeersLocked(version) // a single broker writes state records from now on
	if err := g.writeLocked(max(version, g.Directory()), version); err != nil {
		return err
	}
	g.o.Logger.Info("a data format is now in use, which all brokers of this group must understand", "format", version)
	return nil
}

// SavePeers is called before a master writes state records for a reader that may be no peer, such as a mirror. Otherwise the next start would
// take the records for a sign of unknown peers.
func (g *Gate) SavePeers() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.savePeersLocked(g.Stored())
}

func (g *Gate) savePeersLocked(above int) {
	for higher, p := range g.peers {
		if higher > above && p.lastSeen != nil {
			p.save()
		}
	}
}

// Admit is called by a master before it sends its log to the peer at addr, which understands a format. It returns an error if the
// directory has a higher one. Otherwise the format does not rise above that of the peer before disconnected is called.
func (g *Gate) Admit(addr string, version int) (disconnected func(), err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := CheckMember(version, g.Stored()); err != nil {
		return nil, err
	}
	return g.connectLocked(addr, version), nil
}

// Follow is called by a replica when it begins to copy the master at addr, which understands a format. The replica may become the
// master later, and the master its peer.
func (g *Gate) Follow(addr string, version int) (disconnected func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.followed = addr
	return g.connectLocked(addr, version)
}

// RetireMaster is called by a replica that replaces its master for good, after it has disconnected. The old master, which name servers list
// at addr until it is stopped, does not keep the format from rising. It counts again if it connects as a slave.
func (g *Gate) RetireMaster(addr string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.retired = addr
	for _, p := range g.peers {
		p.forget(hostOf(g.followed))
	}
}

func (g *Gate) connectLocked(addr string, version int) (disconnected func()) {
	m := &Member{Addr: addr, Format: version}
	for _, p := range g.peers {
		p.add(m)
	}
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, p := range g.peers {
			p.remove(m)
		}
	}
}

// CheckMember returns an error if a broker that understands a format must not join a group with a stored format.
func CheckMember(version, stored int) error {
	if err := CheckRelease(version); err != nil {
		return err
	}
	if version < stored {
		return fmt.Errorf("the group uses data format %d, and the joining broker understands formats up to %d: upgrade it to the version of Goddard that the master has", stored, version)
	}
	return nil
}
