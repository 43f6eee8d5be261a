// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backupsource

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/provenance"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Source.
type Deps struct {
	FS       vfs.FS
	Root     string // of the store
	Store    *store.Store
	State    *state.State
	Topics   *topic.Table
	Metadata *metadata.Store
	Tier     Tier
	Segments *retain.Segments
	Leads    func() bool // reports whether the broker is the master, and all messages of earlier masters are readable
	// Provenance gives the backups of a copied store other ids than those of its original.
	Provenance *provenance.Keeper
	// ReadSegment returns a part of a segment of a compacted topic.
	ReadSegment func(name string, from, size int64) ([]byte, error)
	// Describe sets the fields of a snapshot that come from the settings.
	Describe func(*protocol.BackupSnapshot) error
}

// Tier has the messages of tiered topics that are not in the log any more.
type Tier interface {
	// ReadObject returns a part of an object. found is false if the catalog does not have the object.
	ReadObject(ctx context.Context, name string, at archive.Span) (data []byte, found bool, err error)
}

// Source takes snapshots and returns their parts. Its methods may be called concurrently, and block.
type Source struct {
	d  Deps
	id string // begins the ids of its snapshots. After a restart the log may differ

	storeID storeID

	mu     vsync.Mutex
	states map[string][]byte // of the snapshots whose state files were not read to the end, by id
}

// New returns a Source. It does not have to be closed.
func New(d Deps) *Source { return &Source{d: d, id: rand.Text(), states: map[string][]byte{}} }

const (
	partBytes  = 4 << 20 // of a response, about
	maxStates  = 4       // in memory
	stateLife  = 5 * time.Minute
	commitWait = 10 * time.Second
)

func unavailable(format string, args ...any) error {
	return protocol.Errorf(protocol.ServiceNotAvailable, format, args...)
}

var errNoMaster = unavailable("this broker is not the master of its group")

// Begin takes a snapshot.
func (s *Source) Begin(ctx context.Context, req *protocol.BeginBackupHeader) (*protocol.BackupSnapshot, error) {
	if !s.d.Leads() {
		return nil, errNoMaster
	}
	snapshot := &protocol.BackupSnapshot{ID: s.id + rand.Text(), Origin: s.origin()}
	snapshot.LogBegin, _ = s.d.Store.LogRange() // first: the catalog and the queues must reach up to it
	files, contents, err := s.files()
	if err != nil {
		return nil, err
	}
	if !req.Segments && len(contents.Segments)+len(contents.Lost) > 0 {
		return nil, protocol.Errorf(protocol.SystemError, "this broker has messages in segments, which an older goddard would "+
			"leave out of the backup: use the version that the servers run")
	}
	// Take the end of the log only after the state files were read. Otherwise these files could refer to messages that
	// lie beyond the end of the snapshot.
	snapshot.LogEnd = s.d.Store.LogEnd()
	contents.Topics = s.topics()
	if begin, _ := s.d.Store.LogRange(); begin != snapshot.LogBegin {
		return nil, unavailable("an old log file was removed at this moment")
	}
	// Wait until enough replicas have all messages of the snapshot. Otherwise the backup could contain messages that
	// the cluster later drops in a failover.
	if err := s.waitCommitted(ctx, snapshot.LogEnd); err != nil {
		return nil, err
	}
	packed, err := pack(files, contents)
	if err != nil {
		return nil, err
	}
	snapshot.StateBytes = int64(len(packed))
	if err := s.d.Describe(snapshot); err != nil {
		return nil, err
	}
	snapshot.Format = max(snapshot.Format, contents.Format)
	return snapshot, s.keep(snapshot.ID, packed)
}

func (s *Source) waitCommitted(ctx context.Context, end int64) error {
	ctx, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	for s.d.Store.Readable() < end {
		if ctx.Err() != nil || !s.d.Leads() {
			return unavailable("the other brokers of the group do not confirm the last messages: see 'goddard cluster describe'")
		}
		background.Wait(ctx, 5*time.Millisecond, nil)
	}
	if err := s.d.Store.Sync(); err != nil { // otherwise a power failure could replace what the backup has
		return fmt.Errorf("sync the log: %w", err)
	}
	return nil
}

func (s *Source) keep(id string, packed []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.states) >= maxStates {
		return protocol.Errorf(protocol.SystemBusy, "%d backups have begun in the last %s and have not read their state files: try again later", maxStates, stateLife)
	}
	s.states[id] = packed
	time.AfterFunc(stateLife, func() { s.forget(id) })
	return nil
}

func (s *Source) forget(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.states, id)
}

// Read returns a part of a snapshot, and where it continues.
func (s *Source) Read(ctx context.Context, req *protocol.ReadBackupHeader) (data []byte, next int64, err error) {
	switch {
	case req.Part == protocol.BackupIDs:
		data = javajson.Marshal(new(s.origin()), javajson.Standard)
		return data, int64(len(data)), nil
	case !strings.HasPrefix(req.Snapshot, s.id):
		return nil, 0, unavailable("the broker has restarted since the backup began")
	case req.Offset < 0 || req.End < req.Offset:
		return nil, 0, protocol.Errorf(protocol.SystemError, "the range from %d to %d is invalid", req.Offset, req.End)
	}
	s.d.Segments.KeepForBackup()
	size := min(req.End-req.Offset, partBytes)
	switch req.Part {
	case protocol.BackupLog:
		data, next, err = s.d.Store.Local().Records(make([]byte, 0, size+size/8), req.Offset, req.End, partBytes)
		if errors.Is(err, store.ErrPosition) {
			err = unavailable("%v", err)
		}
		return data, next, err
	case protocol.BackupState:
		data, err = s.readState(req.Snapshot, req.Offset, size)
	case protocol.BackupObject:
		data, err = s.readObject(ctx, req.Name, archive.Span{Offset: req.Offset, Size: size})
	case protocol.BackupCompacted:
		data, err = s.d.ReadSegment(req.Name, req.Offset, size)
	case protocol.BackupSegment:
		data, err = s.d.Segments.ReadForBackup(req.Name, req.Offset, size)
	case protocol.BackupMetadata, protocol.BackupSecrets, protocol.BackupPasswords:
		data, err = s.readMetadata(ctx, req.Part)
	default:
		err = protocol.Errorf(protocol.SystemError, "a snapshot has no part %.40q", req.Part)
	}
	return data, req.Offset + int64(len(data)), err
}

func (s *Source) readState(id string, offset, size int64) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	packed := s.states[id]
	if offset >= int64(len(packed)) {
		return nil, unavailable("the broker does not have the state files of this backup any more")
	}
	if packed = packed[offset:]; int64(len(packed)) > size {
		return packed[:size], nil
	}
	delete(s.states, id)
	return packed, nil
}

func (s *Source) readObject(ctx context.Context, name string, at archive.Span) ([]byte, error) {
	data, found, err := s.d.Tier.ReadObject(ctx, name, at)
	if _, damaged := errors.AsType[*archive.DamageError](err); damaged {
		return nil, protocol.Errorf(protocol.NoMessage, "%v", err)
	}
	if !found {
		return nil, unavailable("the object %.200q has expired since the backup began", name)
	}
	return data, err
}

// syncWait is how long a backup waits for the newest metadata. Without controllers, the copy of this server is better than no backup.
const syncWait = 3 * time.Second

func (s *Source) readMetadata(ctx context.Context, part string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, syncWait)
	defer cancel()
	_ = s.d.Metadata.Sync(ctx)
	if part != protocol.BackupMetadata {
		return s.d.Metadata.Export(func(e metadata.Entry) (any, bool) {
			if part == protocol.BackupPasswords && (e.Kind == auth.Users || e.Kind == metadata.Authority) {
				return withoutSecrets(e), true
			}
			return e.Value, !metadata.Public(e.Kind)
		})
	}
	return s.d.Metadata.Export(func(e metadata.Entry) (any, bool) { return withoutSecrets(e), true })
}

// HasSecretKeys reports whether a user has a secret key, or the cluster has a CA.
func (s *Source) HasSecretKeys() bool {
	if len(s.d.Metadata.List(metadata.Authority)) > 0 {
		return true
	}
	return slices.ContainsFunc(s.d.Metadata.List(auth.Users), func(e metadata.Entry) bool { return auth.ChangesKeys(nil, e.Value) })
}

// withoutSecrets returns the value of an entry without its secrets. It is nil if it is not known which parts are secret.
func withoutSecrets(e metadata.Entry) any {
	if metadata.Public(e.Kind) {
		return e.Value
	}
	if u := (auth.User{}); e.Kind == auth.Users && e.Decode(&u) == nil {
		return auth.User{Name: u.Name, Role: u.Role, Disabled: u.Disabled, Entries: u.Entries}
	}
	return nil
}
