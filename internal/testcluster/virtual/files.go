// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package virtual

import (
	"errors"
	"io"
	"sync"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
)

var errKilled = errors.New("the process was killed")

// processFiles is the real file system as a process uses it that can be killed.
type processFiles struct {
	vfs.FS

	mu     sync.RWMutex // held for reading during each change
	killed bool
	locks  []io.Closer
}

func newProcessFiles() *processFiles { return &processFiles{FS: testenv.Unsynced} }

// kill releases the file locks. No file changes after it has returned.
func (p *processFiles) kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, lock := range p.locks {
		_ = lock.Close()
	}
	p.killed, p.locks = true, nil
}

// change calls do unless the process was killed.
func (p *processFiles) change(do func() error) error {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.killed {
		return errKilled
	}
	return do()
}

func (p *processFiles) Lock(name string) (io.Closer, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.killed {
		return nil, errKilled
	}
	lock, err := p.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	lock = closer(sync.OnceValue(lock.Close))
	p.locks = append(p.locks, lock)
	return lock, nil
}

type closer func() error

func (c closer) Close() error { return c() }

func (p *processFiles) Open(name string, flag int) (vfs.File, error) {
	f := processFile{owner: p}
	if err := p.change(func() (err error) { f.File, err = p.FS.Open(name, flag); return err }); err != nil {
		return nil, err
	}
	return f, nil
}

func (p *processFiles) MkdirAll(dir string) error {
	return p.change(func() error { return p.FS.MkdirAll(dir) })
}

func (p *processFiles) Remove(name string) error {
	return p.change(func() error { return p.FS.Remove(name) })
}

func (p *processFiles) RemoveAll(name string) error {
	return p.change(func() error { return p.FS.RemoveAll(name) })
}

func (p *processFiles) Rename(from, to string) error {
	return p.change(func() error { return p.FS.Rename(from, to) })
}

func (p *processFiles) Link(from, to string) error {
	return p.change(func() error { return p.FS.Link(from, to) })
}

type processFile struct {
	vfs.File
	owner *processFiles
}

func (f processFile) WriteAt(b []byte, off int64) (n int, err error) {
	err = f.owner.change(func() (err error) { n, err = f.File.WriteAt(b, off); return err })
	return n, err
}

func (f processFile) Truncate(size int64) error {
	return f.owner.change(func() error { return f.File.Truncate(size) })
}

func (f processFile) Allocate(off, n int64) error {
	return f.owner.change(func() error { return f.File.Allocate(off, n) })
}

func (f processFile) Zero(off, n int64) error {
	return f.owner.change(func() error { return f.File.Zero(off, n) })
}
