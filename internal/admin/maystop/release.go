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

// Outcome describes a server after Release. It continues a sentence that begins with the server's address.
type Outcome string

// These are the outcomes of Release.
const (
	WaitEnded        Outcome = "no longer waits to stop"
	ReservationEnded Outcome = "no longer has a reservation to stop"
	AlreadyStopping  Outcome = "is already stopping, so other checks still count it as stopped"
)

// Release ends the wait of a Question with UnlessAllStop, which usually runs in another process. It blocks until that
// wait has ended. Without such a wait, it ends the server's reservation. It returns an error if there is neither.
func Release(ctx context.Context, conn *admin.Conn, server string) (Outcome, error) {
	q := Question{Conn: conn, Server: server}
	waited := false
	for end := time.Now().Add(patience); time.Now().Before(end); {
		report, err := readReport(ctx, conn, server)
		switch {
		case q.announced && errors.Is(err, syscall.ECONNREFUSED):
			return WaitEnded, nil // The server has stopped already.
		case q.announced && err != nil: // The server may be closing its connections.
		case err != nil:
			return "", fmt.Errorf("ask %s: %w", server, err)
		case report.Stop == protocol.StopReserved && !waited:
			return q.endReservation(ctx)
		case report.Stop == protocol.StopReserved: // The server stops now, so it keeps the reservation.
			return WaitEnded, nil
		case report.Stop == "" && !q.announced:
			return "", fmt.Errorf("%s does not wait to stop, and has no reservation. "+
				"--release ends only a reservation, or a wait with --unless-all-stop", server)
		case report.Stop == protocol.StopWaiting:
			if err := q.announce(ctx, protocol.StopReleased); err != nil {
				return "", err
			}
		}
		waited = true
		if !sleep.For(ctx, releasePoll) {
			return "", ctx.Err()
		}
	}
	return "", fmt.Errorf("the command that waits for %s has not reacted within %s: check whether it still runs",
		server, patience)
}

// endReservation withdraws the server's reservation. A server that drains counts as reserved even without one.
func (q *Question) endReservation(ctx context.Context) (Outcome, error) {
	if err := q.announce(ctx, ""); err != nil {
		return "", err
	}
	report, err := readReport(ctx, q.Conn, q.Server)
	if err != nil {
		return "", fmt.Errorf("ask %s: %w", q.Server, err)
	}
	if report.Stop == protocol.StopReserved {
		return AlreadyStopping, nil
	}
	return ReservationEnded, nil
}
