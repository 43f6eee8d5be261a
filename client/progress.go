// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/gofrs/flock"

	"github.com/goddard-mq/goddard/internal/text/dirname"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// progressStore stores the progress of a consumer: the offset of the next message in each queue. It corresponds to
// RocketMQ's interface OffsetStore.
type progressStore interface {
	// load returns the stored consumer offset for q, and whether there is one.
	load(ctx context.Context, q Queue) (offset int64, found bool, err error)
	store(ctx context.Context, q Queue, offset int64) error
	// flush saves all unsaved offsets. Until then, an offset passed to progressStore.store may be only in memory.
	flush() error
	close() error
}

var (
	_ progressStore = brokerProgress{}
	_ progressStore = (*progressFile)(nil)
)

// brokerProgress stores the consumer offsets of a group at the brokers. It corresponds to RocketMQ's class
// RemoteBrokerOffsetStore.
type brokerProgress struct {
	s     *session
	group string
}

func (p brokerProgress) load(ctx context.Context, q Queue) (int64, bool, error) {
	return p.s.committed(ctx, p.group, q)
}

func (p brokerProgress) store(ctx context.Context, q Queue, offset int64) error {
	err := p.s.commit(ctx, p.group, q, offset)
	if errors.Is(err, CodeGroupNotExist) {
		// Send a heartbeat, which makes the broker create the missing consumer group. A new master may lack the group
		// if the old master failed before its slaves had copied the group.
		p.s.requestHeartbeat()
	}
	return err
}

func (brokerProgress) flush() error { return nil }
func (brokerProgress) close() error { return nil }

// broadcastInstance is the default instance name of a broadcasting consumer, as in RocketMQ. The name is part of the
// path of the progress file, so it must stay the same after a restart.
const broadcastInstance = "DEFAULT"

// progressFile stores the progress of one broadcasting consumer on the local disk, like RocketMQ's class
// LocalFileOffsetStore. It uses these files:
//
//	<dir>/<client id>/<group>/offsets.json      {"offsetTable":{{"brokerName":"a","queueId":0,"topic":"T"}:12}}
//	<dir>/<client id>/<group>/offsets.json.bak  its previous content, read if the file is missing or damaged
//	<dir>/<client id>/<group>/offsets.lock      locked while a consumer uses the files
type progressFile struct {
	name string
	lock *flock.Flock

	// mu guards the fields below.
	mu      sync.Mutex
	offsets map[protocol.MessageQueue]int64
	changed bool
}

// progressData is the JSON content of a broadcasting consumer's offsets file. It corresponds to RocketMQ's class
// OffsetSerializeWrapper.
type progressData struct {
	OffsetTable map[protocol.MessageQueue]int64 `json:"offsetTable"`
}

// openProgressFile locks and reads the file with the offsets of a broadcasting consumer. dir is the directory set by
// the option OffsetDir. If it is "", .rocketmq_offsets in the user's home directory is used.
func openProgressFile(dir, clientID, group string) (*progressFile, error) {
	if dir == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return nil, fmt.Errorf("no directory for the progress of the consumer, set one with OffsetDir: %w", err)
		}
		dir = filepath.Join(home, ".rocketmq_offsets")
	}
	dir, err := createProgressDir(dirname.OS, dir, clientID, group)
	if err != nil {
		return nil, fmt.Errorf("create the directory for the progress of the consumer, another can be set with OffsetDir: %w", err)
	}
	lock := flock.New(filepath.Join(dir, "offsets.lock"), flock.SetPermissions(0o644))
	switch locked, err := lock.TryLock(); {
	case err != nil:
		return nil, fmt.Errorf("lock the progress of the consumer: %w", err)
	case !locked:
		return nil, fmt.Errorf("another consumer of group %s on this machine has the client id %s, choose another Instance: %s is locked",
			group, clientID, lock.Path())
	}
	p := &progressFile{name: filepath.Join(dir, "offsets.json"), lock: lock}
	if p.offsets, err = readProgress(p.name, p.name+".bak"); err != nil {
		_ = lock.Close()
		return nil, err
	}
	return p, nil
}

// createProgressDir creates the directory of one consumer below dir, and returns its path.
func createProgressDir(fsys dirname.FS, dir, clientID, group string) (_ string, err error) {
	for _, name := range []string{clientID, group} {
		if dir, err = dirname.NewTable(fsys, dir).Path(name); err != nil {
			return "", err
		}
	}
	return dir, fsys.MkdirAll(dir)
}

// readProgress returns the consumer offsets from the first of the named files that is readable and valid. It returns an
// empty map if none of the files exists, and an error if all existing files are unusable.
func readProgress(names ...string) (map[protocol.MessageQueue]int64, error) {
	var damaged error
	for _, name := range names {
		text, err := textfile.Read(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var data progressData
		if err == nil {
			err = javajson.Unmarshal(text, &data)
		}
		if err == nil && data.OffsetTable == nil {
			err = errors.New("there is no offsetTable in it")
		}
		if err == nil {
			return data.OffsetTable, nil
		}
		damaged = errors.Join(damaged, fmt.Errorf("read %s: %w", name, err))
	}
	if damaged != nil {
		return nil, fmt.Errorf("the progress of the consumer is damaged, delete the files to start as set by StartAt: %w", damaged)
	}
	return map[protocol.MessageQueue]int64{}, nil
}

func (p *progressFile) load(_ context.Context, q Queue) (int64, bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	offset, found := p.offsets[q.wire()]
	return offset, found, nil
}

func (p *progressFile) store(_ context.Context, q Queue, offset int64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old, found := p.offsets[q.wire()]; !found || old != offset {
		p.offsets[q.wire()] = offset
		p.changed = true
	}
	return nil
}

// flush replaces the file if the progress has changed. The old file becomes the backup.
func (p *progressFile) flush() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.changed {
		return nil
	}
	text := javajson.Append(nil, &progressData{OffsetTable: p.offsets}, javajson.Bare)
	if err := writeSynced(p.name+".tmp", text); err != nil {
		return err
	}
	if err := os.Rename(p.name, p.name+".bak"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(p.name+".tmp", p.name); err != nil {
		return err
	}
	p.changed = false
	return nil
}

// writeSynced writes a file and waits until it is on disk.
func writeSynced(name string, text []byte) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Sync(), f.Close())
}

func (p *progressFile) close() error { return errors.Join(p.flush(), p.lock.Close()) }
