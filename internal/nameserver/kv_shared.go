// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

// Key-value settings in the metadata of a cluster. Each name server still has its file, which RocketMQ can read.

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sharedKV keeps the key-value settings of a name server the same as in the metadata.
type sharedKV struct {
	store *metadata.Store
	kv    *kvConfig
	log   *slog.Logger
}

const (
	kvTimeout = 3500 * time.Millisecond // of a change. Tools wait 5 s
	kvRetry   = time.Second
	kvPart    = 50 // entries in one change of an import
)

// change sets a value, or with nil removes it, on all name servers of the cluster. It returns false if the metadata is not shared, or
// cannot hold a setting of this size.
func (s *sharedKV) change(namespace, key string, value *string) (shared bool, err error) {
	// A restored entry is kept up to date, because it applies when the server becomes a cluster.
	if restored, _ := s.store.Get(metadata.KeyValues, metadata.KeyValueKey(namespace, key)); !s.store.Shared() && restored.Revision == 0 {
		return false, nil
	}
	if err := checkKV(namespace, key, value); err != nil {
		return false, err
	}
	op := metadata.Drop(metadata.KeyValues, metadata.KeyValueKey(namespace, key))
	if value != nil {
		op = metadata.Put(op.Kind, op.Key, *value)
		if s.kv.now.Load().bytes+2*(len(op.Key)+len(op.Value)) > maxKVBytes { // the file decides whether it fits
			if err := s.kv.put(namespace, key, value); err != nil {
				return false, err
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), kvTimeout)
	defer cancel()
	switch _, err := s.store.Change(ctx, op); {
	case len(op.Key) > metadata.MaxKey:
		return false, nil
	case err != nil:
		return false, protocol.Errorf(protocol.SystemError, "%v", err)
	}
	return s.store.Shared(), s.follow([]metadata.Entry{{Key: op.Key}}, false)
}

// follow copies the present values of entries to the settings. With report, it logs the values that it replaces.
func (s *sharedKV) follow(entries []metadata.Entry, report bool) error {
	differs := func(e metadata.Entry) (namespace, key string, value *string, ok bool) {
		namespace, key, err := metadata.SplitKeyValueKey(e.Key)
		if e, exists := s.store.Get(metadata.KeyValues, e.Key); exists && err == nil {
			value = new(string)
			err = e.Decode(value)
		}
		old, had := s.kv.get(namespace, key)
		return namespace, key, value, err == nil && (had != (value != nil) || had && old != *value)
	}
	if !slices.ContainsFunc(entries, func(e metadata.Entry) bool { _, _, _, ok := differs(e); return ok }) {
		return nil
	}
	return s.kv.change(func(t kvTables) { // it reads the entries again, so that an older value never replaces a newer one
		cloned := map[string]bool{}
		for _, e := range entries {
			namespace, key, value, ok := differs(e)
			if !ok {
				continue
			}
			if old, had := t[namespace][key]; had && report {
				s.log.Warn("a key-value setting of this name server is replaced by that of the cluster", "namespace", namespace, "key", key, "old", old)
			}
			if !cloned[namespace] {
				own := map[string]string{}
				maps.Copy(own, t[namespace])
				t[namespace], cloned[namespace] = own, true
			}
			if delete(t[namespace], key); value != nil {
				t[namespace][key] = *value
			}
		}
	})
}

func fitsMetadata(op metadata.Op) bool {
	return len(op.Key) <= metadata.MaxKey && len(op.Value) <= metadata.MaxValue
}

// offer adds the settings that the metadata has neither a value nor a deletion for.
func (s *sharedKV) offer(ctx context.Context) error {
	if err := s.store.WaitCurrent(ctx); err != nil {
		return err
	}
	var ops []metadata.Op
	for namespace, table := range s.kv.now.Load().tables {
		for key, value := range table {
			op := metadata.Put(metadata.KeyValues, metadata.KeyValueKey(namespace, key), value).If(0)
			if e, _ := s.store.Get(op.Kind, op.Key); e.Revision == 0 && fitsMetadata(op) {
				ops = append(ops, op)
			}
		}
	}
	for part := range slices.Chunk(ops, kvPart) {
		if _, err := s.store.Change(ctx, part...); errors.Is(err, metadata.ErrConflict) {
			return s.offer(ctx) // another name server has the same settings
		} else if err != nil {
			return err
		}
	}
	return nil
}

// run follows the metadata until ctx ends.
func (s *sharedKV) run(ctx context.Context) {
	watcher := s.store.Watch(metadata.KeyValues)
	defer watcher.Close()
	var fault faultlog.Fault
	var retry <-chan time.Time
	var pending []metadata.Entry
	for offered := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-watcher.C:
		case <-retry:
		}
		if !s.store.Shared() {
			continue
		}
		first := !offered
		var err error
		if first {
			err = s.offer(ctx)
			offered = err == nil
		}
		pending = append(pending, watcher.Take()...)
		if err = errors.Join(err, s.follow(pending, first)); err == nil {
			pending = nil
		} else if ctx.Err() == nil {
			fault.FailedBecause(s.log, slog.LevelWarn, "the key-value settings of this name server may differ from the cluster's, retrying", err)
			retry = time.After(kvRetry)
		}
	}
}

// mark adds protocol.SharedField to a response if shared is set.
func mark(resp *remoting.Command, shared bool) *remoting.Command {
	if shared {
		resp.Fields.Add(protocol.SharedField, "true")
	}
	return resp
}
