// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package maystop

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// releasePoll is the time between two checks of whether a release has had its effect.
const releasePoll = 100 * time.Millisecond

// ErrReleased is returned with Question.UnlessAllStop when Release has ended the wait.
var ErrReleased = errors.New("an operator has ended the wait, although the cluster still needs the server")

// Release ends the wait of a Question with UnlessAllStop, which usually runs in another process. It blocks until that
// wait has ended, and returns an error if there is none.
func Release(ctx context.Context, conn *admin.Conn, server string) error {
	q := Question{Conn: conn, Server: server}
	for end := time.Now().Add(patience); time.Now().Before(end); {
		report, err := readReport(ctx, conn, server)
		switch {
		case q.announced && errors.Is(err, syscall.ECONNREFUSED):
			return nil // The server has stopped already.
		case q.announced && err != nil: // The server may be closing its connections.
		case err != nil:
			return fmt.Errorf("ask %s: %w", server, err)
		case report.Stop == protocol.StopReserved:
			return nil
		case report.Stop == "" && !q.announced:
			return fmt.Errorf("%s does not wait to stop: delete its pod first. "+
				"Only a wait with --unless-all-stop can be released", server)
		case report.Stop == protocol.StopWaiting:
			err := q.announce(ctx, protocol.StopReleased)
			if admin.IsCode(err, protocol.ControllerInvalidRequest) {
				return fmt.Errorf("%s runs version 1.1, which cannot release a wait: end the waiting process", server)
			}
			if err != nil {
				return err
			}
		}
		if !sleep.For(ctx, releasePoll) {
			return ctx.Err()
		}
	}
	return fmt.Errorf("the command that waits for %s has not reacted within %s: check whether it still runs",
		server, patience)
}
