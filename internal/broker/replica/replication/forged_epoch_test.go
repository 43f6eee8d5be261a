// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replication

import (
	"bytes"
	"math"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// A follower stores the epochs of the master's log. One that is newer than the master would keep the broker out of its group for ever: the
// controllers refuse a broker with an impossible epoch.
func TestImpossibleEpochs(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		situation string
		epoch     Epoch
		accepted  bool
	}{
		{"of the master", Epoch{Number: 3, Start: 100}, true},
		{"an older one", Epoch{Number: 2, Start: 50}, true},
		{"newer than the master", Epoch{Number: 4, Start: 100}, false},
		{"the highest number", Epoch{Number: math.MaxInt32, Start: 100}, false},
		{"it begins behind its first record", Epoch{Number: 3, Start: 101}, false},
	} {
		epochs, err := OpenEpochs(vfs.OS, filepath.Join(t.TempDir(), "epochs"))
		if err != nil {
			t.Fatal(err)
		}
		frame := make([]byte, epochHeaderSize, epochHeaderSize+1)
		epochFormat.put(frame, &frameHeader{offset: 100, size: 1, epoch: test.epoch})
		here, there := net.Pipe()
		f := NewFollower(FollowerOptions{Log: &memoryLog{}, Timing: timing, Group: &Membership{Epochs: epochs}})
		r := &receiver{reportedAt: time.Now(), f: f, conn: here, state: &connection{}, in: newInput(bytes.NewReader(append(frame, 0))), format: epochFormat, next: 100, master: 3}
		_, err = r.frame()
		if stored := len(epochs.All()) == 1; (err == nil) != test.accepted || stored != test.accepted {
			t.Errorf("%s: stored %v, %v", test.situation, epochs.All(), err)
		}
		_, _ = here.Close(), there.Close()
	}
}
