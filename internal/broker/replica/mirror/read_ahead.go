// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// maxReads is the number of parts of the log that a broker may have requested and not yet stored.
	maxReads = 8
	// spareReads limits these parts for all brokers of a server, beyond the one that each broker may always have.
	spareReads = 16
	// slowRead is the response time from which a link counts as full. The other requests to the source wait behind the
	// parts of the log, so a narrow link must not have many of them.
	slowRead = time.Second
)

// readAhead reads the log of a Goddard source with several requests in flight, and returns the parts in order. It
// requests only bytes that the source has confirmed, and nothing between two calls of read. Like its Link, it lasts
// for one connection. Only one goroutine calls the methods.
type readAhead struct {
	link  Link
	spare *semaphore.Weighted // has spareReads
	// limit is the number of requests that the link can take. It rises with each quick response of full size.
	limit int
	// pending holds the requests whose responses were not returned yet, sorted by offset.
	pending []*logRead
	// borrowed is the number of units that were taken from spare.
	borrowed int
}

// logRead is a request for a part of the log.
type logRead struct {
	offset, end int64
	cancel      context.CancelFunc
	// done is closed when the following fields are set.
	done chan struct{}
	data []byte
	err  error
	took time.Duration
}

func (r *Remote) newReadAhead(link Link) *readAhead {
	return &readAhead{link: link, spare: r.spareReads, limit: 1}
}

// read is like Source.Read. The requests that it leaves in flight end with ctx, or with discard.
func (a *readAhead) read(ctx context.Context, offset, end int64) ([]byte, error) {
	if n := len(a.pending); n > 0 && (a.pending[0].offset < offset || a.pending[n-1].end > end) {
		a.discard() // The mirror has skipped a damaged record, or the source confirms less than before.
	}
	switch {
	case len(a.pending) == 0:
		a.pending = append(a.pending, a.request(ctx, offset, end))
	case a.pending[0].offset > offset: // The last response was short.
		a.pending = slices.Insert(a.pending, 0, a.request(ctx, offset, a.pending[0].offset))
	}
	for len(a.pending) < a.limit {
		next := a.pending[len(a.pending)-1].end
		if next >= end || !a.borrow() {
			break
		}
		a.pending = append(a.pending, a.request(ctx, next, end))
	}
	r := a.pending[0]
	<-r.done
	a.pending = slices.Delete(a.pending, 0, 1)
	a.giveBack()
	if r.err == nil && len(r.data) > 0 {
		a.adapt(r)
		return r.data, nil
	}
	a.discard()
	if protocol.HasCode(r.err, protocol.SystemBusy) && a.limit > 1 { // The source may have memory for one part.
		a.limit = 1
		return nil, nil
	}
	return nil, r.err
}

// request starts to read the part that begins at offset. A response ends with its file at the latest.
func (a *readAhead) request(ctx context.Context, offset, end int64) *logRead {
	fileEnd := (offset/a.link.FileSize + 1) * a.link.FileSize
	ctx, cancel := context.WithCancel(ctx)
	r := &logRead{offset: offset, end: min(end, offset+partBytes, fileEnd), cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		defer cancel()
		began := time.Now()
		r.data, r.err = readLog(ctx, a.link.Call, r.offset, r.end)
		r.took = time.Since(began)
	}()
	return r
}

// adapt changes the limit after a response. A small response says nothing about the bandwidth.
func (a *readAhead) adapt(r *logRead) {
	switch {
	case r.took >= slowRead:
		a.limit = max(a.limit-1, 1)
	case int64(len(r.data)) == min(partBytes, a.link.FileSize):
		a.limit = min(a.limit+1, maxReads)
	}
}

// borrow reports whether the server has memory for one more request beside those that are pending.
func (a *readAhead) borrow() bool {
	if a.borrowed < len(a.pending) {
		if !a.spare.TryAcquire(1) {
			return false
		}
		a.borrowed++
	}
	return true
}

// giveBack returns the memory that the pending requests do not need. The part that the caller stores is the broker's own.
func (a *readAhead) giveBack() {
	if unused := a.borrowed - len(a.pending); unused > 0 {
		a.spare.Release(int64(unused))
		a.borrowed -= unused
	}
}

// discard ends the requests in flight, and drops their responses.
func (a *readAhead) discard() {
	for _, r := range a.pending {
		r.cancel()
		<-r.done
	}
	a.pending = nil
	a.giveBack()
}
