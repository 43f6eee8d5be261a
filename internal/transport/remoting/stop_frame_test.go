// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"errors"
	"testing"
)

// A *FrameError is logged as a warning, which the planned stop of another server must not cause.
func TestStopFrameOfAServerIsNoFrameError(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, frame   string
		accepted, bad bool
	}{
		{"from a server", invalidFrame, false, false},
		{"from a client", invalidFrame, true, true},
		{"another invalid frame", "\x00\x00\x00\x04\x00\x00\x00\x02", false, true},
	} {
		conn := &Conn{accepted: c.accepted}
		var bad *FrameError
		if err := conn.handle([]byte(c.frame[lengthBytes:])); err == nil || errors.As(err, &bad) != c.bad {
			t.Errorf("%s: the connection ends with %v", c.name, err)
		}
	}
}
