// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The source announces a response and never sends it. Only a size above the limit may stop the mirror.
func TestOnlyOversizedRecordStopsTheMirror(t *testing.T) {
	t.Parallel()
	for size, want := range map[uint32]error{17 << 20: remoting.ErrClosed, maxPartial + 1: ErrUnsupported} {
		remote := Dial(nil, func(context.Context, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go func() {
				var length uint32
				_ = binary.Read(theirs, binary.BigEndian, &length)
				_, _ = io.CopyN(io.Discard, theirs, int64(length))
				_ = binary.Write(theirs, binary.BigEndian, size)
				if size > maxPartial {
					_, _ = io.Copy(io.Discard, theirs) // until the mirror disconnects
				}
				_ = theirs.Close()
			}()
			return ours, nil
		}, signing.Credentials{})
		t.Cleanup(func() { _ = remote.Close() })
		call, disconnect, err := remote.connect(t.Context(), "127.0.0.1:10911")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(disconnect)
		if _, err := call(t.Context(), time.Minute, &remoting.Command{Code: protocol.ViewMessageByID}); !errors.Is(err, want) {
			t.Errorf("%d bytes: error %v, want %v", size, err, want)
		}
	}
}
