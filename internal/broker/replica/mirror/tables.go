// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// tables is the source as the state.Master of the mirror.
type tables struct{ f *Follower }

// nearBytes is the lag up to which the tables of a Goddard source are copied again. State records stay in memory during a copy, which lasts until
// the log has reached the tables.
const nearBytes = 64 << 20

// isFirstCopy reports whether the mirror has no tables. It takes the first ones at once, because queues depend on the settings of their topics.
func (t tables) isFirstCopy() bool { return !t.f.HasTables() && !t.f.d.State.Copied() }

func (t tables) Copying() bool {
	s := t.f.session.Load()
	return s != nil && (!s.goddard || t.isFirstCopy() || t.f.current().SourceEnd-t.f.m.Store.LogEnd() < nearBytes)
}

func (t tables) Call(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
	return t.call(ctx, timeout, req, false)
}

// fencedTables is a fenced source whose whole log the mirror has. A Java broker is not asked for the end of its log after each table: clients
// are waiting, and a fenced RocketMQ 5 scans its timer wheel for each answer.
type fencedTables struct{ tables }

func (t fencedTables) Call(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
	return t.call(ctx, timeout, req, true)
}

func (t tables) call(ctx context.Context, timeout time.Duration, req *remoting.Command, fenced bool) (*remoting.Command, error) {
	s, err := t.f.connected()
	switch {
	case req.Code == protocol.UpdateConsumerOffset && t.f.Phase() == protocol.MirrorFollowing: // a tool must not change the source
		return &remoting.Command{}, nil
	case err != nil:
		return nil, errors.New(err.Error()) // a response code in it is not that of this request
	case !s.goddard && isGoddardOnly(req.Code):
		// With access control, Java has other responses to unknown requests.
		return nil, protocol.Errorf(protocol.RequestCodeNotSupported, "the source is a Java broker")
	}
	resp, err := succeeded(s.link.Call(ctx, timeout, req))
	if err == nil && hasProgress(req) && !t.isFirstCopy() && (s.goddard || !fenced) {
		err = s.awaitLog(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("send %s to the source %s: %w", protocol.CodeName(req.Code), s.link.Addr, err)
	}
	return resp, nil
}

func isGoddardOnly(code int32) bool {
	return code == protocol.GetState || code == protocol.ReadCompacted || code == protocol.ReadSegments || code == protocol.CheckTakeover
}

// hasProgress reports whether the response to a request says how far messages were consumed or delivered.
func hasProgress(req *remoting.Command) bool {
	switch req.Code {
	case protocol.GetAllConsumerOffset, protocol.GetAllDelayOffset, protocol.GetTimerCheckPoint:
		return true
	case protocol.GetState:
		table := header.Collect(req.Header).Text("table")
		return table != "" && table != state.RangesTable
	}
	return false
}

// followTables runs state.State.Follow, and interrupts it for each call of refreshTables.
func (f *Follower) followTables(ctx context.Context) error {
	for {
		following, stop := context.WithCancel(ctx)
		ended := make(chan error, 1)
		go func() { ended <- f.d.State.Follow(following, tables{f}) }()
		select {
		case err := <-ended:
			stop()
			return err
		case result := <-f.refresh:
			stop()
			if err := <-ended; err != nil {
				return err
			}
			err := f.d.State.CopyNow(ctx, fencedTables{tables{f}})
			if wrong, ok := errors.AsType[*state.QueueTypeError](err); ok {
				return wrong
			}
			result <- err
		}
	}
}

// refreshTables copies the tables now, unless all their changes come with the log. The source must be fenced, and its log copied.
func (f *Follower) refreshTables(ctx context.Context) error {
	result := make(chan error, 1)
	for refresh := f.refresh; ; refresh = nil {
		select {
		case refresh <- result:
		case err := <-result:
			return err
		case <-ctx.Done():
			return fmt.Errorf("the mirror is still copying topics, groups and offsets: %w", ctx.Err())
		}
	}
}
