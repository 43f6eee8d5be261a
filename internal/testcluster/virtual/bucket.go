// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// ObjectStore is an S3 service in memory.
type ObjectStore struct {
	mu      sync.Mutex
	objects map[string][]byte // by URL
	failing float64           // share of the requests that fail. Half of the failed ones have their effect
}

// NewObjectStore returns a service without objects.
func NewObjectStore() *ObjectStore { return &ObjectStore{objects: map[string][]byte{}} }

// Bucket returns the objects below a URL. Its requests fail without effect after user is killed.
func (o *ObjectStore) Bucket(url string, user *Process) archive.Bucket {
	return bucket{o, url + "/", user}
}

// SetFailing sets the share of the requests that fail, from 0 to 1.
func (o *ObjectStore) SetFailing(share float64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failing = share
}

// bucket is an archive.Bucket in an ObjectStore, as one process uses it.
type bucket struct {
	store  *ObjectStore
	prefix string
	user   *Process
}

var errArchiveDown = errors.New("the simulated archive has failed")

func (b bucket) request(ctx context.Context, effect func(objects map[string][]byte)) error {
	if !sleep.For(ctx, 10*Latency) {
		return ctx.Err()
	}
	killed := b.user.Dead()
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	luck := rand.Float64()
	if !killed && luck >= b.store.failing/2 {
		effect(b.store.objects)
	}
	if killed || luck < b.store.failing {
		return errArchiveDown
	}
	return nil
}

func (b bucket) Put(ctx context.Context, name string, data []byte) error {
	return b.request(ctx, func(objects map[string][]byte) { objects[b.prefix+name] = bytes.Clone(data) })
}

func (b bucket) Delete(ctx context.Context, name string) error {
	return b.request(ctx, func(objects map[string][]byte) { delete(objects, b.prefix+name) })
}

func (b bucket) Get(ctx context.Context, name string, offset, size int64) (io.ReadCloser, error) {
	var data []byte
	var found bool
	if err := b.request(ctx, func(objects map[string][]byte) { data, found = objects[b.prefix+name] }); err != nil || !found {
		return nil, cmp.Or(err, archive.ErrMissing)
	}
	if size < 0 {
		size = int64(len(data))
	}
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(data), offset, size)), nil
}

func (b bucket) List(ctx context.Context, dir string, use func(name string, size int64) error) error {
	var all map[string][]byte
	err := b.request(ctx, func(objects map[string][]byte) { all = maps.Clone(objects) })
	for url, data := range all {
		if err == nil && strings.HasPrefix(url, b.prefix+dir) {
			err = use(strings.TrimPrefix(url, b.prefix), int64(len(data)))
		}
	}
	return err
}
