// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package verify

import (
	"errors"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/client"
)

func TestMemoryIsBounded(t *testing.T) {
	t.Parallel()
	l := newLedger(plain, []string{"a:0"})
	for range 10_000 {
		m, _ := l.begin(0)
		l.deliver(m.encode()) // a delivery can overtake its acknowledgement
		l.end(m, nil)
		l.found(m.encode())
	}
	if r := l.judge(); l.spans != 3 || r.Lost != 0 {
		t.Fatalf("without faults, there are %d spans: %+v", l.spans, r)
	}
	for i := range 2 * maxSpans {
		if m, err := l.begin(0); err == nil && i%2 == 0 {
			l.end(m, nil)
		}
	}
	if r := l.judge(); l.spans != maxSpans || r.Problem == "" {
		t.Errorf("with many faults, there are %d spans: %+v", l.spans, r)
	}
}

func TestTransactionCheck(t *testing.T) {
	t.Parallel()
	l := newLedger(transactional, []string{"a:0"})
	for _, outcome := range []error{nil, errDown} {
		m, _ := l.begin(0)
		if _, err := l.committed(m.encode()); !errors.Is(err, client.ErrUndecided) {
			t.Errorf("during the send: %v", err)
		}
		l.end(m, outcome)
		if got, err := l.committed(m.encode()); err != nil || got != (outcome == nil) {
			t.Errorf("after the outcome %v: %t, %v", outcome, got, err)
		}
	}
	if got, err := l.committed(l.stamp(rolledBack, 0, 1).encode()); got || err != nil {
		t.Errorf("after a rollback: %t, %v", got, err)
	}
}

func FuzzBodies(f *testing.F) {
	f.Add(stamp{stream: 1, number: 1}.encode())
	f.Add(stamp{number: -1}.encode())
	f.Add([]byte("text"))
	f.Fuzz(func(t *testing.T, body []byte) {
		l := newLedger(plain, []string{"a:0"})
		l.deliver(body)
		l.found(body)
		if l.spans > 0 {
			t.Errorf("%x was accepted, although nothing was sent", body)
		}
	})
}

func FuzzNumbers(f *testing.F) {
	f.Add([]byte{5, 1, 3, 2, 4, 4, 9, 8, 20, 0}, []byte{2, 5, 6, 7, 8, 30})
	f.Fuzz(func(t *testing.T, a, b []byte) {
		setOf := func(list []byte) (s numbers) {
			for _, n := range list {
				s = s.with(int64(n))
			}
			return s
		}
		rest := setOf(a).without(setOf(b))
		var want []byte
		for n := range int64(256) {
			remains := slices.Contains(a, byte(n)) && !slices.Contains(b, byte(n))
			if rest.has(n) != remains {
				t.Errorf("%v is wrong about %d", rest, n)
			}
			if remains {
				want = append(want, byte(n))
			}
		}
		if !slices.Equal(rest, setOf(want)) || rest.count() != int64(len(want)) {
			t.Errorf("got %v, want %v", rest, want)
		}
	})
}
