// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestUsersAreFetchedOnlyWithTLS(t *testing.T) {
	t.Parallel()
	start := make(chan byte, 1)
	r := Dial(nil, func(context.Context, string) (net.Conn, error) {
		own, source := net.Pipe()
		go func() {
			first := make([]byte, 1)
			_, _ = source.Read(first)
			start <- first[0]
			_ = source.Close()
		}()
		return own, nil
	}, signing.Credentials{AccessKey: "admin", SecretKey: "secret"})
	r.EncryptUsers()
	defer func() { _ = r.Close() }()
	_, err := r.forSecrets(Link{Addr: "source:10911"})(t.Context(), time.Minute, &remoting.Command{Code: protocol.ReadForMirror})
	if first := <-start; !remoting.LooksLikeTLS([]byte{first}) || !errors.Is(err, confidential.ErrNoTLS) {
		t.Errorf("the mirror began with the byte %#x, and got %v", first, err)
	}
}
