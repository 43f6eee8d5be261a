// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package maystop

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// pollInterval is the shortest time between two checks. A random part separates callers that have collided.
	pollInterval = time.Second
	// patience is how long a waiting caller tolerates errors, or signs that the cluster is being shut down.
	patience = 30 * time.Second
	// withdrawTimeout limits the attempt to withdraw an announcement after the caller has given up.
	withdrawTimeout = 2 * time.Second
)

// DefaultAllStopWait is the usual value of Question.AllStopWait.
const DefaultAllStopWait = 30 * time.Second

// ErrAllStop is returned with Question.UnlessAllStop when the whole cluster is being shut down.
var ErrAllStop = errors.New("all running servers wait to stop, so the whole cluster is being shut down")

// Question asks whether a server may stop.
type Question struct {
	Conn   *admin.Conn
	Server string // the address of the server's controller

	Reserve       bool // After a "yes", other callers count the server as stopped.
	Wait          bool // Ask repeats the check until the answer is "yes", or only permanent blockers remain.
	UnlessAllStop bool // The wait ends with ErrAllStop if every running server waits in this way.

	// AllStopWait is how long all running servers must have waited for ErrAllStop. A server that has stopped has this
	// time to return.
	AllStopWait time.Duration

	// MaxWait ends the wait with the last answer. Zero means no limit.
	MaxWait time.Duration

	// Waiting is called with each answer after which Ask waits. It may be nil.
	Waiting func(*Answer)

	announced   bool      // The server may hold an announcement of this question.
	lastStaying time.Time // when a running server was last seen that does not wait to stop
}

// Ask returns the answer. With Wait, it blocks until the answer is final or ctx ends.
func (q *Question) Ask(ctx context.Context) (*Answer, error) {
	ask := q.askOnce
	if q.Wait {
		ask = q.await
	}
	answer, err := ask(ctx)
	// The announcement stays if the server stops anyway. Otherwise the other callers would begin their waits again.
	stops := errors.Is(err, ErrAllStop) || errors.Is(err, ErrReleased) || (err == nil && answer.Reserved)
	if q.announced && !stops {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawTimeout)
		defer cancel()
		_ = q.announce(ctx, "") // If this fails, the announcement expires.
	}
	return answer, err
}

func (q *Question) await(ctx context.Context) (*Answer, error) {
	began := time.Now()
	lastHope := began // the last time at which waiting made sense
	q.lastStaying = began
	for {
		answer, err := q.askOnce(ctx)
		switch {
		case q.MaxWait > 0 && time.Since(began) >= q.MaxWait:
			return answer, err
		case admin.IsCode(err, protocol.NoPermission), admin.IsCode(err, protocol.RequestCodeNotSupported):
			return nil, err
		case err != nil:
		case answer.isFinal():
			return answer, nil
		case q.UnlessAllStop && answer.stage == protocol.StopReleased:
			return nil, errors.Join(ErrReleased, q.announce(ctx, protocol.StopReserved))
		case q.UnlessAllStop && answer.allStop && time.Since(q.lastStaying) > q.AllStopWait:
			return nil, ErrAllStop
		default:
			err = q.keepWaiting(ctx, answer)
		}
		if err == nil {
			lastHope = time.Now()
		} else if time.Since(lastHope) > patience {
			return nil, err
		}
		if !sleep.For(ctx, pollInterval+rand.N(pollInterval)) {
			return nil, ctx.Err()
		}
	}
}

// keepWaiting reports an answer to the caller, and the wait to the other callers. It returns an error if waiting seems
// to be pointless.
func (q *Question) keepWaiting(ctx context.Context, answer *Answer) error {
	if q.Waiting != nil {
		q.Waiting(answer)
	}
	if !q.UnlessAllStop {
		return nil
	}
	if !answer.allStop {
		q.lastStaying = time.Now()
	}
	// The announcement is repeated, so that it does not expire.
	if err := q.announce(ctx, protocol.StopWaiting); err != nil {
		return err
	}
	if answer.allStop && (!answer.hasLeader() || q.hasLostName(ctx)) {
		return ErrAllStop // There is no quorum left to protect, or no server will return.
	}
	return nil
}

// hasLostName reports whether DNS denies that the server's name exists, as it does after a Helm release is uninstalled.
// Requests do not notice that, because connections use the last good address of a name.
func (q *Question) hasLostName(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, q.Conn.Timeout())
	defer cancel()
	host, _, _ := net.SplitHostPort(q.Server)
	_, err := net.DefaultResolver.LookupHost(ctx, host)
	failure, ok := errors.AsType[*net.DNSError](err)
	return ok && failure.IsNotFound
}

// askOnce checks the cluster. If a reservation is wanted, it reserves the stop and checks again, see the package
// comment.
func (q *Question) askOnce(ctx context.Context) (*Answer, error) {
	answer, err := check(ctx, q.Conn, q.Server)
	if err != nil || !q.Reserve || !answer.MayStop || answer.down {
		return answer, err
	}
	if err := q.announce(ctx, protocol.StopReserved); err != nil {
		return nil, err
	}
	answer, err = check(ctx, q.Conn, q.Server)
	if err != nil || !answer.MayStop {
		return answer, errors.Join(err, q.announce(ctx, ""))
	}
	answer.Reserved = true
	return answer, nil
}

// announce stores a stage of the stop at the server.
func (q *Question) announce(ctx context.Context, stage string) error {
	q.announced = true
	req := &remoting.Command{
		Code:   protocol.ControllerAnnounceStop,
		Header: header.Of(&protocol.AnnounceStopRequest{Stage: stage}),
	}
	if _, err := q.Conn.Ask(ctx, q.Server, req); err != nil {
		return fmt.Errorf("announce the stop of %s: %w", q.Server, err)
	}
	q.announced = stage != ""
	return nil
}
