// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package statelog

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/store"
)

// The saved tables must not claim to contain a record that could not be applied: the next start has to meet it again.
func TestAppliedStopsAtFailure(t *testing.T) {
	t.Parallel()
	l := &memoryLog{}
	r := NewRecorder(l, netip.AddrPort{})
	r.Start()
	for _, change := range []string{"good", "bad", "later"} {
		r.append(Topic, []byte(change))
	}
	l.release(store.OK)
	var applied []string
	var reported *Failure
	a := NewApplier(l, func(_ string, change []byte, _ int64) error {
		if string(change) == "bad" {
			return errors.New("damaged")
		}
		applied = append(applied, string(change))
		return nil
	}, func(f *Failure) { reported = f })
	if err := a.Replay(0, nil); err != nil {
		t.Fatal(err)
	}
	if f := a.Failure(); f == nil || f != reported || f.PhysicalOffset != 10 || a.Applied() != 10 || !slices.Equal(applied, []string{"good", "later"}) {
		t.Fatalf("failure %v, reported %v, applied %q below %d", f, reported, applied, a.Applied())
	}
	if a.ClearFailure(); a.Failure() != nil || a.Applied() != 30 {
		t.Errorf("after a new copy: failure %v, applied below %d", a.Failure(), a.Applied())
	}
}
