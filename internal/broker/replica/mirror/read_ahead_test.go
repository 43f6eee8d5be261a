// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// smallFile is the size of the log files in these tests, and so also that of a part.
const smallFile = 1 << 10

const roundTrip = 80 * time.Millisecond

// farLog is the log of a distant source. Each eight bytes hold their own offset.
type farLog struct {
	// fault, if set, may change a request, or return the response to it.
	fault func(h *protocol.ReadForMirrorHeader) (*remoting.Command, error)
	// perPart is the time for which a response occupies the link.
	perPart time.Duration

	mu             sync.Mutex
	free           time.Time // when the link is free
	inFlight, most int
	highest        int64 // the end of all requests
	slowest        time.Duration
}

func (l *farLog) call(ctx context.Context, _ time.Duration, req *remoting.Command) (*remoting.Command, error) {
	var h protocol.ReadForMirrorHeader
	if err := header.Decode(header.Collect(req.Header), &h); err != nil {
		return nil, err
	}
	time.Sleep(time.Duration(h.Offset / smallFile)) // Requests of one instant enter the link in the order of their offsets.
	l.mu.Lock()
	l.inFlight++
	l.most = max(l.most, l.inFlight)
	l.highest = max(l.highest, h.Offset+h.Size)
	l.free = time.Now().Add(max(time.Until(l.free), 0) + l.perPart)
	wait := time.Until(l.free) + roundTrip - time.Duration(h.Offset/smallFile%3)*time.Millisecond // Responses overtake each other.
	l.slowest = max(l.slowest, wait)
	l.mu.Unlock()
	arrived := sleep.For(ctx, wait)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.inFlight--
	if !arrived {
		return nil, ctx.Err()
	}
	if l.fault != nil {
		if resp, err := l.fault(&h); resp != nil || err != nil {
			return resp, err
		}
	}
	resp := new(remoting.Command)
	for at := h.Offset; at < h.Offset+h.Size; at += 8 {
		resp.Body = binary.BigEndian.AppendUint64(resp.Body, uint64(at))
	}
	return resp, nil
}

func (l *farLog) reader(r *Remote) *readAhead {
	return r.newReadAhead(Link{FileSize: smallFile, Call: l.call})
}

func newServer() *Remote { return &Remote{spareReads: semaphore.NewWeighted(spareReads)} }

// readUntil reads from offset to at least stop, and checks the bytes. It returns where it has ended.
func readUntil(t *testing.T, a *readAhead, offset, stop, confirmed int64) (int64, error) {
	for empty := 0; offset < stop && empty < 10; {
		data, err := a.read(t.Context(), offset, confirmed)
		if err != nil {
			return offset, err
		}
		if len(data) == 0 {
			empty++
		}
		for ; len(data) > 0; data = data[8:] {
			if got := int64(binary.BigEndian.Uint64(data)); got != offset || offset >= confirmed {
				t.Errorf("the bytes of offset %d are returned for %d, with %d confirmed", got, offset, confirmed)
				return offset, nil
			}
			offset += 8
		}
	}
	return offset, nil
}

func TestReadAhead(t *testing.T) {
	t.Parallel()
	const begin, middle, end = 64, 50 * smallFile, 100*smallFile + 128
	type header = protocol.ReadForMirrorHeader
	busyOnce := true
	for _, row := range []struct {
		situation  string
		fault      func(h *header) (*remoting.Command, error)
		reaches    int64
		err        error
		roundTrips time.Duration // at most
	}{
		{"no fault", nil, end, nil, 17},
		{"a short response", func(h *header) (*remoting.Command, error) {
			if h.Offset == middle {
				h.Size = 16
			}
			return nil, nil
		}, end, nil, 19},
		{"the connection is lost", func(h *header) (*remoting.Command, error) {
			if h.Offset == middle {
				return nil, errReconnected
			}
			return nil, nil
		}, middle, errReconnected, 12},
		{"the source has cut its log", func(h *header) (*remoting.Command, error) {
			h.Size = min(h.Size, middle+8-h.Offset)
			return nil, nil
		}, middle + 8, nil, 25},
		{"the source lacks memory for a moment", func(h *header) (*remoting.Command, error) {
			if h.Offset == middle && busyOnce {
				busyOnce = false
				return &remoting.Command{Code: protocol.SystemBusy}, nil
			}
			return nil, nil
		}, end, nil, 22},
	} {
		t.Run(row.situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, server, began := &farLog{fault: row.fault}, newServer(), time.Now()
				reached, err := readUntil(t, log.reader(server), begin, end, end)
				if took := time.Since(began) / roundTrip; reached != row.reaches || !errors.Is(err, row.err) || took > row.roundTrips {
					t.Errorf("offset %d and error %v after %d round trips, want %d and %v", reached, err, took, row.reaches, row.err)
				}
				if log.most != maxReads || log.inFlight != 0 || log.highest > end {
					t.Errorf("%d requests at once, %d remain, up to offset %d", log.most, log.inFlight, log.highest)
				}
				if !server.spareReads.TryAcquire(spareReads) {
					t.Error("the memory is not returned")
				}
			})
		})
	}
}

func TestReadAheadDropsPartsThatNoLongerFit(t *testing.T) {
	t.Parallel()
	const middle, end = 50 * smallFile, 100 * smallFile
	for situation, next := range map[string]struct{ offset, confirmed int64 }{
		"a damaged record was skipped": {middle + smallFile + 8, end},
		"the source confirms less":     {middle, middle + smallFile + 8},
	} {
		t.Run(situation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := new(farLog).reader(newServer())
				_, first := readUntil(t, a, 0, middle, end)
				reached, err := readUntil(t, a, next.offset, next.confirmed, next.confirmed)
				if err = errors.Join(first, err); err != nil || reached != next.confirmed {
					t.Errorf("offset %d, error %v", reached, err)
				}
			})
		})
	}
}

// Other requests to the source wait behind the parts that are in flight.
func TestReadAheadDoesNotFillNarrowLink(t *testing.T) {
	t.Parallel()
	for perPart, longest := range map[time.Duration]time.Duration{400 * time.Millisecond: 2 * time.Second, 6 * time.Second: 7 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			const end = 100 * smallFile
			log := &farLog{perPart: perPart}
			if _, err := readUntil(t, log.reader(newServer()), 0, end, end); err != nil || log.slowest > longest {
				t.Errorf("with %v for each part, a response takes %v; error %v", perPart, log.slowest, err)
			}
		})
	}
}

func TestBrokersShareMemoryForReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const brokers, end = 10, 50 * smallFile
		log, server := new(farLog), newServer()
		var reading sync.WaitGroup
		for range brokers {
			reading.Go(func() {
				if reached, err := readUntil(t, log.reader(server), 0, end, end); err != nil || reached != end {
					t.Errorf("offset %d, error %v", reached, err)
				}
			})
		}
		reading.Wait()
		if log.most != brokers+spareReads {
			t.Errorf("%d requests at once, want %d", log.most, brokers+spareReads)
		}
	})
}
