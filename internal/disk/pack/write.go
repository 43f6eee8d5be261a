// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package pack

import (
	"errors"
	"fmt"
	"os"
)

// In this file, Locked means that Pack.writing is held.

// putLocked replaces the content of a page, or removes the page if there is no content. After an error the page is unchanged.
func (p *Pack) putLocked(s *Stream, page int64, content []byte) (err error) {
	switch {
	case len(p.files) == 0 || p.written+int64(len(p.buffer)) >= p.fileBytes:
		err = p.nextFileLocked()
	case len(p.buffer) >= bufferBytes:
		err = p.flushLocked()
	}
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	start := len(p.buffer)
	p.buffer = appendRecord(p.buffer, s.name, page, content)
	s.setLocked(page, location{p.last(), uint32(p.written) + uint32(start), uint16(len(p.buffer) - start)}, len(content) > 0)
	return nil
}

func (p *Pack) flushLocked() error {
	if _, err := p.files[len(p.files)-1].WriteAt(p.buffer, p.written); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.written, p.buffer = p.written+int64(len(p.buffer)), p.buffer[:0]
	return nil
}

func (p *Pack) nextFileLocked() error {
	if err := p.syncLocked(); err != nil {
		return err
	}
	f, err := p.fs.Open(p.path(p.last()+1), os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLastFile()
	p.files, p.written, p.synced, p.named = append(p.files, f), headerSize, headerSize, false
	return nil
}

// Sync makes all changes durable.
func (p *Pack) Sync() error {
	p.writing.Lock()
	defer p.writing.Unlock()
	return p.syncLocked()
}

// syncLocked syncs the records before the header that covers them. So a bad record below that end is damage, never the trace of a crash.
func (p *Pack) syncLocked() error {
	if p.synced == p.written+int64(len(p.buffer)) {
		return nil
	}
	f := p.files[len(p.files)-1]
	if err := p.flushLocked(); err != nil {
		return err
	}
	if err := f.Datasync(); err != nil {
		return err
	}
	if _, err := f.WriteAt(encodeHeader(p.written), 0); err != nil {
		return err
	}
	if err := f.Datasync(); err != nil {
		return err
	}
	if !p.named {
		if err := p.fs.SyncDir(p.dir); err != nil {
			return err
		}
	}
	p.synced, p.named = p.written, true
	return nil
}

// Compact frees the space of outdated records while they take more space than the current records. Reads continue meanwhile.
func (p *Pack) Compact() error {
	p.writing.Lock()
	defer p.writing.Unlock()
	for p.total > 2*p.current+p.spareBytes {
		if err := p.compactOldestLocked(); err != nil {
			return fmt.Errorf("compact %s: %w", p.dir, err)
		}
	}
	return nil
}

// compactOldestLocked copies the records that are still valid from the oldest file to the newest file, and then removes
// the oldest file.
func (p *Pack) compactOldestLocked() error {
	if len(p.files) == 1 {
		if err := p.nextFileLocked(); err != nil {
			return err
		}
	}
	end, err := p.scan(p.first, func(r *record, at location) error {
		// A record that says "this page was removed" is never copied. It is needed only while older records of the page
		// exist. This is the oldest file, so any older records are in this file too, and are removed with it.
		if s := p.streams[Name{string(r.topic), r.id}]; s != nil && s.findLocked(r.page) == at {
			return p.putLocked(s, r.page, r.content)
		}
		return nil
	})
	if errors.Is(err, ErrDamaged) || (err == nil && end != p.ends[0]) {
		err = p.salvageOldestLocked()
	}
	if err != nil {
		return err
	}
	if err := p.syncLocked(); err != nil {
		return err
	}
	if err := p.fs.Remove(p.path(p.first)); err != nil {
		return err
	}
	oldest := p.files[0]
	p.removing.Lock()
	p.mu.Lock()
	p.files, p.first, p.total = p.files[1:], p.first+1, p.total-(p.ends[0]-headerSize)
	p.ends = p.ends[1:]
	p.mu.Unlock()
	p.removing.Unlock()
	return errors.Join(oldest.Close(), p.fs.SyncDir(p.dir))
}
