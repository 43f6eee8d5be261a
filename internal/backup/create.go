// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CreateOptions are the arguments of Create.
type CreateOptions struct {
	Admin    *admin.Conn
	Cluster  string // "": the only one
	Archive  *archive.Archive
	Key      *Key // nil: secret keys are left out
	Progress *Progress
	Notice   func(text string) // is called with what the user should know meanwhile

	ChunkBytes int           // 0: 32 MiB
	Patience   time.Duration // for how long a group may fail without any progress; 0: 30 s
}

// Create makes a backup of all broker groups of a cluster. It uploads only what the archive does not have from earlier backups, complete or not.
func Create(ctx context.Context, o CreateOptions) (*Manifest, error) {
	o.ChunkBytes, o.Patience = cmp.Or(o.ChunkBytes, 32<<20), cmp.Or(o.Patience, 30*time.Second)
	masters, err := clusteradmin.EveryGroup(ctx, o.Admin, o.Cluster)
	if err != nil {
		return nil, err
	}
	if err := o.Archive.Create(ctx); err != nil {
		return nil, err
	}
	lock, err := acquire(ctx, o.Archive, createLock)
	if err != nil {
		return nil, err
	}
	defer lock.release()
	prunings, err := liveLocks(ctx, o.Archive, pruneLock)
	if err != nil {
		return nil, err
	}
	m, err := createLocked(ctx, o, masters, lock)
	if len(prunings) > 0 && errors.Is(err, archive.ErrMissing) { // upload again what they have deleted
		return createLocked(ctx, o, masters, lock)
	}
	return m, err
}

func createLocked(ctx context.Context, o CreateOptions, masters []admin.Broker, lock *lock) (*Manifest, error) {
	nameServer, err := clusteradmin.BackupNameServer(ctx, o.Admin)
	if err != nil {
		return nil, err
	}
	m := &Manifest{Began: o.Archive.Now().UTC().Truncate(time.Millisecond), Cluster: masters[0].Cluster, NameServer: nameServer}
	// All snapshots are taken first, so that they are of nearly the same moment.
	copiers := make([]*copier, len(masters))
	for i, b := range masters {
		copiers[i] = &copier{o: &o, master: b}
		if err := copiers[i].retry(ctx, nil); err != nil {
			return nil, err
		}
	}
	compress, err := allFinished(ctx, copiers)
	if err != nil {
		return nil, err
	}
	shelf, err := openShelf(ctx, o.Archive, compress)
	if err != nil {
		return nil, err
	}
	for _, c := range copiers {
		c.shelf = shelf
	}
	// The metadata is not older than any snapshot. Otherwise the restored brokers would undo changes of topics.
	for first, stale := copiers[0], true; stale; {
		if err := first.retry(ctx, func(ctx context.Context) error { return first.copyMetadata(ctx, m) }); err != nil {
			return nil, err
		}
		stale = false
		for _, c := range copiers {
			id := c.snapshot.ID
			if err := c.retry(ctx, c.copyMessages); err != nil {
				return nil, err
			}
			stale = stale || c.snapshot.ID != id
		}
	}
	for _, c := range copiers {
		if compress {
			c.group.needFormat(dataformat.V11)
		}
		m.Groups = append(m.Groups, c.group)
	}
	if !o.Admin.Shared() {
		noticeFewerGroups(ctx, &o, m)
	}
	content, err := json.Marshal(m)
	if err == nil {
		_, err = decodeManifest(content)
	}
	if err != nil {
		return nil, fmt.Errorf("the backup could not be restored: %w", err)
	}
	if err := awaitPrunings(ctx, o.Archive, m, o.Notice); err != nil {
		return nil, err
	}
	if err := checkPresent(ctx, o.Archive, m); err != nil {
		return nil, err
	}
	if !lock.held() {
		return nil, errLockLapsed
	}
	_, err = putSingle(ctx, o.Archive, manifestDir+m.ID()+"-", archive.Manifest, content)
	return m, err
}

// allFinished reports whether all groups have finished the upgrade to the format of compressed objects. The format in a
// snapshot can be lower, because a directory gets a format only when its records need it.
func allFinished(ctx context.Context, copiers []*copier) (bool, error) {
	for _, c := range copiers {
		format := c.snapshot.Format
		if format >= dataformat.V11 {
			continue
		}
		if err := c.retry(ctx, func(ctx context.Context) (err error) {
			format, err = clusteradmin.FinishedFormat(ctx, c.o.Admin, c.master.Addr)
			return fromBroker(err)
		}); err != nil || format < dataformat.V11 {
			return false, err
		}
	}
	return true, nil
}

// copier copies one broker group.
type copier struct {
	o      *CreateOptions
	master admin.Broker
	shelf  *shelf

	snapshot *protocol.BackupSnapshot // nil: a new one is needed
	objects  []protocol.BackupArchived
	segments []compactfile.Segment
	moved    movedMessages
	group    Group
	complete bool // group has everything in snapshot

	total, done int64 // its part of Progress
}

// brokerError is an error of a request to a master, after which a new snapshot may help.
type brokerError struct{ error }

func (e brokerError) Unwrap() error { return e.error }

func fromBroker(err error) error {
	refused, ok := errors.AsType[*protocol.Error](err)
	if err == nil || ok && !slices.Contains([]int32{protocol.ServiceNotAvailable, protocol.GoAway, protocol.SystemBusy}, refused.Code) {
		return err
	}
	return brokerError{err}
}

// retry calls step, which may be nil, when there is a snapshot. If the master fails, it repeats this with a snapshot of the next master.
func (c *copier) retry(ctx context.Context, step func(context.Context) error) error {
	var failingSince time.Time
	for {
		copied := c.o.Progress.Copied.Load()
		var err error
		if c.snapshot == nil {
			err = c.begin(ctx)
			copied = c.o.Progress.Copied.Load() // new state files are no progress
		}
		if err == nil && step != nil {
			err = step(ctx)
		}
		if err == nil {
			return nil
		}
		_, temporary := errors.AsType[brokerError](err)
		if temporary && ctx.Err() == nil && (failingSince.IsZero() || c.o.Progress.Copied.Load() > copied) {
			failingSince = time.Now()
			c.o.Notice(fmt.Sprintf("%s: %v; trying again for up to %s", c.master, err, c.o.Patience))
		}
		if !temporary || ctx.Err() != nil || time.Since(failingSince) > c.o.Patience {
			return fmt.Errorf("back up %s: %w", c.master, err)
		}
		c.snapshot = nil
		sleep.For(ctx, c.o.Patience/60)
		if now, err := c.o.Admin.Masters(ctx, admin.Target{Cluster: c.master.Cluster, Broker: c.master.Name}); err == nil {
			c.master = now[0]
		}
	}
}

// begin gets a snapshot, and stores its state files.
func (c *copier) begin(ctx context.Context) (err error) {
	if c.master.Addr == "" {
		return brokerError{cmp.Or(c.master.Unreachable(), errors.New("the broker group has no master"))}
	}
	if c.snapshot, err = clusteradmin.BeginBackup(ctx, c.o.Admin, c.master.Addr); err != nil {
		return fromBroker(err)
	}
	s := c.snapshot
	c.complete = false
	c.group = Group{
		Name: c.master.Name, Origin: s.Origin, Version: s.Version, Format: s.Format, Settings: s.Settings, Changed: s.Changed,
		LogBegin: s.LogBegin, LogEnd: s.LogEnd, FileBytes: s.FileBytes, AccessControl: s.AccessControl,
	}
	if err := c.group.check(); err != nil {
		return err
	}
	packed, err := c.readAll(ctx, protocol.BackupState, "", s.StateBytes)
	if err != nil {
		return err
	}
	files, contents, err := unpack(packed)
	if err == nil {
		c.segments, err = segmentsIn(files)
	}
	if err == nil {
		c.moved, err = movedIn(files, contents)
	}
	if err != nil {
		return fmt.Errorf("decode the state files: %w", err)
	}
	c.objects = contents.Objects
	c.group.Lost = contents.Lost
	total := s.LogEnd - s.LogBegin
	for _, o := range slices.Concat(c.objects, contents.Segments) {
		total += o.Size
	}
	for _, s := range c.segments {
		total += s.Size
	}
	c.o.Progress.Total.Add(total - c.total)
	c.o.Progress.Done.Add(-c.done)
	c.total, c.done = total, 0
	c.group.State, err = putSingle(ctx, c.o.Archive, stateDir, archive.State, packed)
	c.o.Progress.Copied.Add(c.group.State.Size)
	return err
}

func (c *copier) advance(bytes int64) {
	c.done += bytes
	c.o.Progress.Done.Add(bytes)
}

func (c *copier) read(ctx context.Context, part, name string, offset, end int64) (data []byte, next int64, err error) {
	data, next, err = clusteradmin.ReadBackup(ctx, c.o.Admin, c.master.Addr, &protocol.ReadBackupHeader{Snapshot: c.snapshot.ID, Part: part, Name: name, Offset: offset, End: end})
	return data, next, fromBroker(err)
}

// readAll returns size bytes of a part, or fewer if it ends before.
func (c *copier) readAll(ctx context.Context, part, name string, size int64) ([]byte, error) {
	if size < 0 || size > archive.MaxObject {
		return nil, fmt.Errorf("the %s %s has %d bytes, and the limit is %d", part, name, size, archive.MaxObject)
	}
	all := make([]byte, 0, size)
	for int64(len(all)) < size {
		data, _, err := c.read(ctx, part, name, int64(len(all)), size)
		if err != nil {
			return nil, err
		}
		if len(data) == 0 {
			break
		}
		all = append(all, data...)
	}
	return all, nil
}

func (c *copier) copyMetadata(ctx context.Context, m *Manifest) error {
	content, _, err := c.read(ctx, protocol.BackupMetadata, "", 0, 0)
	if err != nil {
		return err
	}
	var entries []metadata.Entry
	if err := json.Unmarshal(content, &entries); err != nil {
		return fmt.Errorf("decode the metadata: %w", err)
	}
	isCA := func(e metadata.Entry) bool { return e.Kind == metadata.Authority }
	m.HasCA = slices.ContainsFunc(entries, isCA)
	m.SecretCount = len(slices.DeleteFunc(entries, func(e metadata.Entry) bool { return metadata.Public(e.Kind) || isCA(e) }))
	if m.Metadata, err = putSingle(ctx, c.o.Archive, stateDir, archive.State, content); err != nil || c.o.Key == nil {
		return err
	}
	content, _, err = c.read(ctx, protocol.BackupSecrets, "", 0, 0)
	if m.KeysLeftOut = protocol.CodeOf(err) == protocol.NoPermission; m.KeysLeftOut {
		if passwords, _, refused := c.read(ctx, protocol.BackupPasswords, "", 0, 0); refused == nil { // access control is off
			content, err = passwords, nil
			c.o.Notice("the secret keys of users are left out, because the server runs without --auth: start it with --auth, or use a cluster key")
		}
	}
	if err != nil {
		return err
	}
	if content, err = c.o.Key.seal(content); err != nil {
		return err
	}
	ref, err := putSingle(ctx, c.o.Archive, stateDir, archive.State, content)
	m.Secrets = &ref
	return err
}

// copyMessages begins with what the master may remove soon: the segments of compacted topics, and then the oldest files of the log.
func (c *copier) copyMessages(ctx context.Context) error {
	if c.complete {
		return nil
	}
	if err := c.copyCompacted(ctx); err != nil {
		return err
	}
	if err := c.healEarlier(ctx); err != nil {
		return err
	}
	if err := c.copyLog(ctx); err != nil {
		return err
	}
	if err := c.copySegments(ctx); err != nil {
		return err
	}
	err := c.copyArchived(ctx)
	c.complete = err == nil
	return err
}

// copyArchived copies the objects of tiered topics, so that the backup does not depend on the tiered store.
func (c *copier) copyArchived(ctx context.Context) error {
	dir, have := archivedDir(c.group.Name), map[archive.Ref]bool{}
	if err := c.o.Archive.ListReadable(ctx, dir, func(ref archive.Ref) { have[ref] = true }); err != nil {
		return err
	}
	for _, o := range c.objects {
		ref := archive.Ref{Name: dir + o.Name, Size: o.Size}
		var err error
		if !have[ref] {
			var data []byte
			if data, err = c.readAll(ctx, protocol.BackupObject, o.Name, o.Size); err == nil {
				err = c.o.Archive.PutCopy(ctx, ref.Name, data)
				c.o.Progress.Copied.Add(o.Size)
			}
		}
		switch {
		case isDamage(err) || protocol.HasCode(err, protocol.NoMessage):
			c.group.Lost = append(c.group.Lost, fmt.Sprintf("the object %s is damaged or missing in the tiered store", o.Name))
		case err != nil:
			return err
		default:
			c.group.Archived = append(c.group.Archived, ref)
		}
		c.advance(o.Size)
	}
	return nil
}
