// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// This file passes changes to the metadata of the cluster (see package metasync), as their protocol.Scope asks.

package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Sharing holds the parts of a broker that follow the metadata.
type Sharing struct {
	Group    string // of this broker
	Store    *metadata.Store
	Master   *metasync.Master
	Settings *metasync.Settings
	Running  func() context.Context // ends when the broker stops
}

// SetEach calls set for each change, and returns the keys for which it fails. A value may be valid only after a later one was set.
func SetEach(changes []config.KV, set func(config.KV) error) (refused []string) {
	var again []config.KV
	for _, kv := range changes {
		if set(kv) != nil {
			again = append(again, kv)
		}
	}
	for _, kv := range again {
		if set(kv) != nil {
			refused = append(refused, kv.Key)
		}
	}
	return refused
}

// Changed is called after topics or groups have changed. Some do so before the store is open.
func (s *Sharing) Changed(kind metadata.Kind, names ...string) {
	if s.Master != nil {
		s.Master.Changed(kind, names...)
	}
}

// Limits of a request with a protocol.Scope. Tools wait 5 s for its response.
const (
	decideTimeout = 3500 * time.Millisecond
	awaitTimeout  = 3 * time.Second
)

// scoped is a change that may be decided for several brokers.
type scoped struct {
	// decide has the change decided for broker groups.
	decide func(ctx context.Context, groups []string, all bool) (metasync.Decision, error)
	// await blocks until this broker has a decision. nil: the broker waits until its metadata has the decision, and then executes the change.
	await func(ctx context.Context, p metadata.Position) error
	// execute makes the change at this broker only.
	execute func() (*remoting.Command, error)
	// executeDecided replaces execute once the metadata has the decision, and perhaps later ones. It may be nil.
	executeDecided func() (*remoting.Command, error)
	timeout        time.Duration // of decide; 0: decideTimeout
	// contended is true if the change needs a decision even if it is only for this broker. await must then be set.
	contended bool
}

// errApplying is the response while a broker does not have a decided change yet.
var errApplying = protocol.Errorf(protocol.SystemBusy, "the change is decided, and this broker is still applying it")

// failedChange is the error of a decided change that has failed at this broker. The tool gets it instead of errApplying.
type failedChange struct{ error }

func (e failedChange) Unwrap() error { return e.error }

// serve serves a request that may have a protocol.Scope.
func (s *Sharing) serve(x *remoting.Exchange, change scoped) (*remoting.Command, error) {
	var scope protocol.Scope
	if err := header.Decode(x.Request.Fields, &scope); err != nil {
		return nil, err
	}
	switch {
	case !s.Master.Controlled():
	case scope.Decided != "":
		ctx, cancel := context.WithTimeout(s.Running(), awaitTimeout)
		defer cancel()
		await := change.await
		if await == nil {
			await = s.Store.WaitFor
		}
		switch err := await(ctx, metadata.ParsePosition(scope.Decided)); {
		case err == nil && change.await != nil:
			return handler.OK, nil
		case err == nil && change.executeDecided != nil:
			return change.executeDecided()
		case errors.As(err, new(failedChange)):
			return nil, errors.Unwrap(err)
		case errors.Is(err, metasync.ErrRemoved), errors.Is(err, metasync.ErrOverruled):
			return nil, protocol.Errorf(protocol.SystemError, "%v", err)
		case err != nil && !errors.Is(err, metadata.ErrOtherSource):
			return nil, errApplying
		}
	case scope.Groups != "":
		return s.decide(&scope, change)
	case change.contended:
		decided, err := s.decideOwn(change)
		if err != nil {
			return nil, err
		}
		if decided {
			return handler.OK, nil
		}
	}
	return change.execute()
}

// decideOwnTimeout leaves time to make the change without the controllers before a tool gives up.
const decideOwnTimeout = 2 * time.Second

// decideOwn has a change decided for this broker group, and blocks until this broker has applied it. It returns false
// and no error if the controllers cannot decide it.
func (s *Sharing) decideOwn(change scoped) (decided bool, err error) {
	deciding, cancel := context.WithTimeout(s.Running(), decideOwnTimeout)
	defer cancel()
	s.Master.Report(deciding) // The decision must build on what this broker has.
	d, err := change.decide(deciding, []string{s.Group}, false)
	switch {
	case errors.Is(err, metasync.ErrLocal), errors.Is(err, metadata.ErrUnavailable), errors.Is(err, metadata.ErrInvalid):
		return false, nil
	case err != nil:
		return false, err
	}
	applying, stop := context.WithTimeout(s.Running(), awaitTimeout)
	defer stop()
	switch err := change.await(applying, d.Position); {
	case errors.Is(err, metasync.ErrRemoved), errors.Is(err, metasync.ErrOverruled):
		return true, protocol.Errorf(protocol.SystemError, "%v", err)
	case err != nil:
		return true, errApplying
	}
	return true, nil
}

func (s *Sharing) decide(scope *protocol.Scope, change scoped) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(s.Running(), max(change.timeout, decideTimeout))
	defer cancel()
	groups := strings.Split(scope.Groups, ",")
	d, err := change.decide(metadata.WithRequest(ctx, uint64(scope.Request)), groups, scope.All)
	switch unavailable := errors.Is(err, metadata.ErrUnavailable); {
	case err == nil:
		return &remoting.Command{Header: header.Of(&protocol.Decision{Decided: d.String(), Groups: strings.Join(d.Groups, ",")})}, nil
	case (unavailable || errors.Is(err, metasync.ErrLocal)) && !slices.Contains(groups, s.Group): // it is meant for groups without a master
		return nil, protocol.Errorf(protocol.ServiceNotAvailable, "%v", err)
	case unavailable && !scope.Required && scope.Request != 0:
		return &remoting.Command{Header: header.Of(&protocol.Decision{Unavailable: true, Skipped: true})}, nil
	case unavailable && !scope.Required:
		resp, err := change.execute()
		if err != nil {
			return nil, err
		}
		return &remoting.Command{Remark: resp.Remark, Body: resp.Body, Header: header.Of(&protocol.Decision{Unavailable: true})}, nil
	case unavailable, errors.Is(err, metadata.ErrInvalid):
		return nil, protocol.Errorf(protocol.SystemError, "%v", err)
	case errors.Is(err, metasync.ErrLocal):
		return change.execute()
	}
	return nil, err
}

// define returns the change of a topic or group. settings is metasync.Edit.Settings.
func (s *Sharing) define(kind metadata.Kind, name string, settings func(old []byte) ([]byte, error), execute func() error) scoped {
	return scoped{
		decide: func(ctx context.Context, groups []string, all bool) (metasync.Decision, error) {
			return s.Master.Define(ctx, []metasync.Edit{{Kind: kind, Name: name, Groups: groups, All: all, Settings: settings}}, nil)
		},
		await: func(ctx context.Context, p metadata.Position) error { // tools ask only the broker groups that the decision concerns
			return s.Master.AwaitEdits(ctx, p, []metasync.Edit{{Kind: kind, Name: name, All: true}})
		},
		execute: func() (*remoting.Command, error) { return s.reported(execute()) },
	}
}

// deletion returns the deletion of a topic or group. Only a deletion on all brokers is decided.
func (s *Sharing) deletion(kind metadata.Kind, name string, offsets bool, execute func() error) scoped {
	return scoped{
		decide: func(ctx context.Context, _ []string, all bool) (metasync.Decision, error) {
			if !all {
				return metasync.Decision{}, metasync.ErrLocal
			}
			return s.Master.Delete(ctx, kind, name, offsets)
		},
		await: func(ctx context.Context, p metadata.Position) error {
			return s.Master.AwaitDeletion(ctx, kind, name, p, func() error {
				if err := execute(); err != nil {
					return failedChange{err}
				}
				return nil
			})
		},
		execute: func() (*remoting.Command, error) { return s.reported(s.Master.Remove(kind, name, execute)) },
	}
}

// reported returns the response to a change at this broker only, after the controllers had a moment to learn of it.
func (s *Sharing) reported(err error) (*remoting.Command, error) {
	if err != nil {
		return nil, err
	}
	s.Master.Report(s.Running())
	return handler.OK, nil
}
