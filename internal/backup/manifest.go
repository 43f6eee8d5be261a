// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Manifest describes a backup.
type Manifest struct {
	Began    time.Time   `json:"began"` // the backup has every message that was acknowledged before
	Cluster  string      `json:"cluster"`
	Groups   []Group     `json:"groups"` // sorted by name
	Metadata archive.Ref `json:"metadata"`
	// Secrets is the encrypted object with the entries of the metadata that contain secret keys. SecretCount is the number of these
	// entries, also if they were left out.
	Secrets     *archive.Ref `json:"secrets,omitempty"`
	SecretCount int          `json:"secretCount"`
	// HasCA is true if the cluster had its own CA. The CA is in Secrets, but SecretCount does not count it.
	HasCA bool `json:"hasCA,omitempty"`
	// KeysLeftOut is set if Secrets has only the passwords of the console, because a server without access control has refused the keys.
	KeysLeftOut bool `json:"keysLeftOut,omitempty"`
	// NameServer is nil if the name server was a Java server. Old backups lack it, too.
	NameServer *protocol.NameServerState `json:"nameServer,omitempty"`
}

// Group is the part of a backup that belongs to a broker group.
type Group struct {
	Name      string            `json:"name"`
	Version   string            `json:"version"` // of its master
	Format    int               `json:"format"`  // that a binary must understand to restore the group
	Settings  map[string]string `json:"settings"`
	Changed   map[string]string `json:"changed,omitempty"` // see protocol.BackupSnapshot
	LogBegin  int64             `json:"logBegin"`
	LogEnd    int64             `json:"logEnd"`
	FileBytes int64             `json:"fileBytes"`
	State     archive.Ref       `json:"state"`
	Chunks    []Chunk           `json:"chunks"`              // in the order of the log
	Archived  []archive.Ref     `json:"archived,omitempty"`  // copies of the objects of tiered topics
	Compacted []archive.Ref     `json:"compacted,omitempty"` // the segments of compacted topics
	Segments  []archive.Ref     `json:"segments,omitempty"`  // with wanted messages that have outlived the log, the oldest first
	Lost      []string          `json:"lost,omitempty"`      // describes what was damaged at the broker, and is missing

	Origin        protocol.BackupOrigin `json:"origin,omitzero"`         // of its master
	AccessControl *bool                 `json:"accessControl,omitempty"` // see protocol.BackupSnapshot
	// StoreFormat is the format of the data directory if that is below Format, and otherwise 0.
	StoreFormat int `json:"storeFormat,omitempty"`
}

// needFormat makes binaries that do not understand a format refuse to restore the group.
func (g *Group) needFormat(format int) {
	if g.Format < format {
		g.StoreFormat = dataformat.Reported(g.Format)
		g.Format = format
	}
}

// Chunk is an object with the records that begin between two physical offsets, in one file of the log.
type Chunk struct {
	archive.Ref
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// ID returns the name by which users choose the backup: when it began, in UTC.
func (m *Manifest) ID() string {
	return strings.Replace(m.Began.UTC().Format("20060102-150405.000"), ".", "-", 1)
}

// fromFuture reports whether a backup is dated more than a minute after now. Then a clock is or was wrong, and the backup may be older than others.
func (m *Manifest) fromFuture(now time.Time) bool { return m.Began.Sub(now) > time.Minute }

// object is an object of a backup.
type object struct {
	archive.Ref
	kind archive.Kind
}

// objects returns the objects to which the manifest refers.
func (m *Manifest) objects() []object {
	list := []object{{m.Metadata, archive.State}}
	if m.Secrets != nil {
		list = append(list, object{*m.Secrets, archive.State})
	}
	for _, g := range m.Groups {
		list = append(list, object{g.State, archive.State})
		for _, c := range g.Chunks {
			list = append(list, object{c.Ref, archive.Log})
		}
		for _, ref := range slices.Concat(g.Compacted, g.Segments) {
			list = append(list, object{ref, archive.State})
		}
		for _, ref := range g.Archived {
			list = append(list, object{ref, archive.Topic})
		}
	}
	return list
}

// Bytes returns the size of all objects of the backup, including those that it shares with others.
func (m *Manifest) Bytes() (sum int64) {
	for _, o := range m.objects() {
		sum += o.Size
	}
	return sum
}

// Complete reports whether the backup has all messages, because none was damaged at the brokers.
func (m *Manifest) Complete() bool {
	return !slices.ContainsFunc(m.Groups, func(g Group) bool { return len(g.Lost) > 0 })
}

// Directories in the archive.
const (
	manifestDir  = "backups/"
	stateDir     = "state/"
	logsDir      = "log/"
	topicsDir    = "topics/"
	compactedDir = "compacted/"
	segmentsDir  = "segments/"
)

// objectDirs has the directories with the objects to which manifests refer.
var objectDirs = []string{logsDir, stateDir, topicsDir, compactedDir, segmentsDir}

func logDir(group string) string      { return logsDir + archive.Escape(group) + "/" }
func archivedDir(group string) string { return topicsDir + archive.Escape(group) + "/" }

// maxLogFiles limits the files that a restore creates for a group.
const maxLogFiles = 1 << 20

func decodeManifest(b []byte) (*Manifest, error) {
	m := new(Manifest)
	if err := json.Unmarshal(b, m); err != nil {
		return nil, err
	}
	if len(m.Groups) == 0 {
		return nil, errors.New("it has no broker group")
	}
	for i := range m.Groups {
		if err := m.Groups[i].check(); err != nil {
			return nil, fmt.Errorf("broker group %.100q: %w", m.Groups[i].Name, err)
		}
	}
	return m, nil
}

func (g *Group) check() error {
	if !store.ValidTopic(g.Name) {
		return errors.New("its name cannot be part of the name of a directory")
	}
	if g.FileBytes < 4096 || g.FileBytes > 1<<40 || g.LogBegin < 0 || g.LogBegin%g.FileBytes != 0 || g.LogEnd < g.LogBegin || g.LogEnd > 1<<62 ||
		(g.LogEnd-g.LogBegin)/g.FileBytes > maxLogFiles {
		return fmt.Errorf("a log cannot have files of %d bytes from %d to %d", g.FileBytes, g.LogBegin, g.LogEnd)
	}
	at := g.LogBegin
	for _, c := range g.Chunks {
		if c.From < at || c.To <= c.From || c.To > g.fileEnd(c.From) {
			return fmt.Errorf("the chunk from %d to %d is out of order", c.From, c.To)
		}
		at = c.To
	}
	for _, ref := range g.Archived {
		if !strings.HasPrefix(ref.Name, archivedDir(g.Name)) {
			return fmt.Errorf("%.200q is no object of the group", ref.Name)
		}
	}
	return nil
}

// fileEnd returns where the log file ends that has a physical offset, or the log if that ends before.
func (g *Group) fileEnd(offset int64) int64 {
	return min(offset-offset%g.FileBytes+g.FileBytes, g.LogEnd)
}

// Listed is a backup in an archive.
type Listed struct {
	ID       string
	Manifest *Manifest // nil if it is damaged
	Err      error     // the damage
	ref      archive.Ref
}

// names returns the backups of an archive without their manifests, the oldest first.
func names(ctx context.Context, a *archive.Archive) (list []Listed, err error) {
	if err := a.Check(ctx); err != nil {
		return nil, err
	}
	err = a.List(ctx, manifestDir, func(ref archive.Ref) {
		if name := strings.TrimPrefix(ref.Name, manifestDir); strings.Contains(name, "-") {
			list = append(list, Listed{ID: name[:strings.LastIndexByte(name, '-')], ref: ref})
		}
	})
	slices.SortFunc(list, func(a, b Listed) int { return strings.Compare(a.ref.Name, b.ref.Name) })
	return list, err
}

// load reads the manifest. Damage is no error.
func (l *Listed) load(ctx context.Context, a *archive.Archive) error {
	content, err := readSingle(ctx, a, l.ref, archive.Manifest)
	if err == nil {
		if l.Manifest, err = decodeManifest(content); err != nil {
			err = a.Damaged(l.ref.Name, err)
		}
	}
	if isDamage(err) {
		l.Err, err = err, nil
	}
	return err
}

// List returns the backups in an archive, the oldest first.
func List(ctx context.Context, a *archive.Archive) ([]Listed, error) {
	list, err := names(ctx, a)
	for i := 0; i < len(list) && err == nil; i++ {
		err = list[i].load(ctx, a)
	}
	return list, err
}

// Find returns the backup with an id. For "" it returns the newest one.
func Find(ctx context.Context, a *archive.Archive, id string) (*Manifest, error) {
	list, err := names(ctx, a)
	if err != nil {
		return nil, err
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%s has no complete backup", a)
	}
	for _, l := range slices.Backward(list) {
		if id == "" || l.ID == id {
			err := l.load(ctx, a)
			if id == "" && len(list) > 1 && l.Manifest != nil && l.Manifest.fromFuture(a.Now()) {
				return nil, fmt.Errorf("backup %s is dated in the future, so it may not be the newest one: check the clock of this machine, or name a backup from 'goddard backup list'", l.ID)
			}
			return l.Manifest, errors.Join(err, l.Err)
		}
	}
	return nil, fmt.Errorf("%s has no backup %.40q: the newest one is %s, and 'goddard backup list' shows all", a, id, list[len(list)-1].ID)
}

// single returns an object with one block.
func single(kind archive.Kind, content []byte) *archive.Builder {
	b := new(archive.Builder)
	b.Reset(kind)
	b.Add(content)
	return b
}

// putSingle stores a plain object with one block.
func putSingle(ctx context.Context, a *archive.Archive, stem string, kind archive.Kind, content []byte) (archive.Ref, error) {
	return a.Put(ctx, stem, single(kind, content))
}

// readSingle returns the content of an object with one block.
func readSingle(ctx context.Context, a *archive.Archive, ref archive.Ref, kind archive.Kind) ([]byte, error) {
	blocks, err := a.Read(ctx, ref, kind)
	if err != nil {
		return nil, err
	}
	if len(blocks) != 1 {
		return nil, a.Damaged(ref.Name, fmt.Errorf("it has %d blocks instead of one", len(blocks)))
	}
	return blocks[0], nil
}

func isDamage(err error) bool {
	_, is := errors.AsType[*archive.DamageError](err)
	return is
}
