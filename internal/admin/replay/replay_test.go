// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package replay

import (
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOnlyStoredMessagesBehindTheOpenOneAreEarly(t *testing.T) {
	t.Parallel()
	early := &protocol.OffsetRange{First: 0, End: 500}
	for first, want := range map[int64]int64{0: 499, 400: 100, 505: 0} {
		q := protocol.QueueHistory{Topic: "T", Consumed: []protocol.OffsetRange{{First: first, End: 510}}, Early: early}
		if got := new(Replay).countEarly([]queue{{QueueHistory: q}}); got != want {
			t.Errorf("with the messages from %d on: %d, want %d", first, got, want)
		}
	}
}

func TestRefusalSaysWhatAResetCannotRepeat(t *testing.T) {
	t.Parallel()
	for deleted, want := range map[int64]string{0: "A reset goes back far enough", 103: "Up to 103 of its messages have been deleted"} {
		q := protocol.QueueHistory{
			Topic: "T", Consumed: []protocol.OffsetRange{{First: 103, End: 150}}, Deleted: deleted, Obstacle: protocol.ObstacleOrderly,
		}
		r := Replay{Group: "G", From: time.Now()}
		if got := r.refusal([]queue{{QueueHistory: q}}).Error(); !strings.Contains(got, want) || !strings.Contains(got, "offset reset G T") {
			t.Errorf("%s, want %q", got, want)
		}
	}
}
