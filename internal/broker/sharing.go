// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Connects the broker with the metadata of its cluster, see package metasync, and serves the fields of protocol.Scope.

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sharing holds the parts of a broker that follow the metadata.
type sharing struct {
	group    string // of this broker
	store    *metadata.Store
	master   *metasync.Master
	settings *metasync.Settings
	running  func() context.Context // ends when the broker stops
}

// followSettings applies the shared settings that have changed while the broker did not run, before anything uses them.
func (b *Broker) followSettings(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	b.sharing = &sharing{group: cfg.Identity.Name, store: d.Metadata, running: b.background.Context, settings: metasync.NewSettings(metasync.SettingsDeps{
		Logger: b.log, Store: d.Metadata, Cluster: cfg.Identity.Cluster, Group: cfg.Identity.Name, Controlled: cfg.Replication.Controller,
		FS: d.FS, ChangesPath: cfg.Identity.ChangesPath, Pinned: d.Pinned, Refused: func(key string) bool { return checkSetting(b.cfg, key) != nil },
	})}
	err := b.sharing.settings.Follow(func(changes []config.KV) []string {
		return setEach(changes, func(kv config.KV) error {
			return b.cfg.Update(func(c *Config) error {
				_, err := config.Set(c, kv.Key, kv.Value)
				return err
			})
		})
	})
	if err != nil {
		b.log.Error("cannot save the settings of the cluster, retrying", "err", err)
	}
	return nil
}

// setEach calls set for each change, and returns the keys for which it fails. A value may be valid only after a later one was set.
func setEach(changes []config.KV, set func(config.KV) error) (refused []string) {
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

// openAgreements adds the replicated table whose task compares the topics and groups of a master with the metadata.
func (b *Broker) openAgreements(_ context.Context, d *Deps) error {
	cfg := b.cfg.Load()
	const file = "agreed.json"
	agreed := metasync.OpenAgreements(d.FS, filepath.Join(cfg.Store.Root, "config", file), b.log, b.state.AllowJournal)
	b.sharing.master = metasync.NewMaster(metasync.Deps{
		Logger: b.log, Store: d.Metadata, Cluster: cfg.Identity.Cluster, Group: cfg.Identity.Name, Controlled: cfg.Replication.Controller,
		Topics: b.topics, Groups: b.groups, Agreements: agreed, Log: metasyncLog{b.store, b.state}, Record: b.state.OptionalRecorder(metasync.Kind), Import: b.sharing.settings.Import,
		Save: func() error {
			if !b.state.Replayed() {
				return errors.Join(b.topics.Flush(), b.groups.Flush(), agreed.Flush())
			}
			if b.state.WaitCommitted() == nil {
				return nil
			}
			committed := make(chan error, 1) // the slaves may have been late only
			b.state.Barrier(func(err error) { committed <- err })
			return <-committed
		},
		RemoveTopics: func(names []string) error { return b.newTopicHandler().removeAll(names...) },
		RemoveGroup:  func(name string, offsets bool) error { return b.canary.RemoveGroup(name, offsets) },
	})
	b.state.Add(state.Component{
		Name: "agreements with the controllers", Files: []string{file}, Journaled: true, Close: agreed.Close,
		Backup: func(to *state.Backup) {
			if content := agreed.File(); content != nil {
				to.Files[file] = content
			}
		},
		Kind: metasync.Kind, Apply: agreed.Apply, Page: agreed.Page, Restore: agreed.Restore, Flush: agreed.Flush, Lead: b.sharing.master.Lead, Run: b.sharing.master.Run,
	}, b.inherited.Table())
	return nil
}

// metasyncLog implements metasync.Log.
type metasyncLog struct {
	*store.Store
	state *state.State
}

// HideBefore also reaches the messages that tables keep outside the log.
func (l metasyncLog) HideBefore(topic string, physicalOffset int64) {
	l.Store.HideBefore(topic, physicalOffset)
	l.state.RemoveBefore(topic, physicalOffset)
}

// changed is called after topics or groups have changed. Some do so before the store is open.
func (s *sharing) changed(kind metadata.Kind, names ...string) {
	if s.master != nil {
		s.master.Changed(kind, names...)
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
	timeout time.Duration // of decide; 0: decideTimeout
}

// errApplying is the response while a broker does not have a decided change yet.
var errApplying = protocol.Errorf(protocol.SystemBusy, "the change is decided, and this broker is still applying it")

// failedChange is the error of a decided change that has failed at this broker. The tool gets it instead of errApplying.
type failedChange struct{ error }

func (e failedChange) Unwrap() error { return e.error }

// serve serves a request that may have a protocol.Scope.
func (s *sharing) serve(x *remoting.Exchange, change scoped) (*remoting.Command, error) {
	var scope protocol.Scope
	if err := header.Decode(x.Request.Fields, &scope); err != nil {
		return nil, err
	}
	switch {
	case !s.master.Controlled():
	case scope.Decided != "":
		ctx, cancel := context.WithTimeout(s.running(), awaitTimeout)
		defer cancel()
		await := change.await
		if await == nil {
			await = s.store.WaitFor
		}
		switch err := await(ctx, metadata.ParsePosition(scope.Decided)); {
		case err == nil && change.await != nil:
			return okAnswer, nil
		case errors.As(err, new(failedChange)):
			return nil, errors.Unwrap(err)
		case errors.Is(err, metasync.ErrRemoved), errors.Is(err, metasync.ErrOverruled):
			return nil, protocol.Errorf(protocol.SystemError, "%v", err)
		case err != nil && !errors.Is(err, metadata.ErrOtherSource):
			return nil, errApplying
		}
	case scope.Groups != "":
		return s.decide(&scope, change)
	}
	return change.execute()
}

func (s *sharing) decide(scope *protocol.Scope, change scoped) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(s.running(), max(change.timeout, decideTimeout))
	defer cancel()
	groups := strings.Split(scope.Groups, ",")
	d, err := change.decide(metadata.WithRequest(ctx, uint64(scope.Request)), groups, scope.All)
	switch unavailable := errors.Is(err, metadata.ErrUnavailable); {
	case err == nil:
		return &remoting.Command{Header: header.Of(&protocol.Decision{Decided: d.String(), Groups: strings.Join(d.Groups, ",")})}, nil
	case (unavailable || errors.Is(err, metasync.ErrLocal)) && !slices.Contains(groups, s.group): // it is meant for groups without a master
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
func (s *sharing) define(kind metadata.Kind, name string, settings func(old []byte) ([]byte, error), execute func() error) scoped {
	return scoped{
		decide: func(ctx context.Context, groups []string, all bool) (metasync.Decision, error) {
			return s.master.Define(ctx, []metasync.Edit{{Kind: kind, Name: name, Groups: groups, All: all, Settings: settings}}, nil)
		},
		await: func(ctx context.Context, p metadata.Position) error { // tools ask only the broker groups that the decision concerns
			return s.master.AwaitEdits(ctx, p, []metasync.Edit{{Kind: kind, Name: name, All: true}})
		},
		execute: func() (*remoting.Command, error) { return s.reported(execute()) },
	}
}

// deletion returns the deletion of a topic or group. Only a deletion on all brokers is decided.
func (s *sharing) deletion(kind metadata.Kind, name string, offsets bool, execute func() error) scoped {
	return scoped{
		decide: func(ctx context.Context, _ []string, all bool) (metasync.Decision, error) {
			if !all {
				return metasync.Decision{}, metasync.ErrLocal
			}
			return s.master.Delete(ctx, kind, name, offsets)
		},
		await: func(ctx context.Context, p metadata.Position) error {
			return s.master.AwaitDeletion(ctx, kind, name, p, func() error {
				if err := execute(); err != nil {
					return failedChange{err}
				}
				return nil
			})
		},
		execute: func() (*remoting.Command, error) { return s.reported(s.master.Remove(kind, name, execute)) },
	}
}

// reported returns the response to a change at this broker only, after the controllers had a moment to learn of it.
func (s *sharing) reported(err error) (*remoting.Command, error) {
	if err != nil {
		return nil, err
	}
	s.master.Report(s.running())
	return okAnswer, nil
}
