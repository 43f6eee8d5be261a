// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package growth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// tick is the time between two looks at the topics that are growing.
const tick = 250 * time.Millisecond

// Readers is the part of inorder.Table that a Service uses. No method blocks.
type Readers interface {
	Reads(topic, group string) bool
	Unknown(topic, group string) bool
}

// Deps holds the dependencies of a Service.
type Deps struct {
	Logger     *slog.Logger
	Store      *store.Store
	Topics     *topic.Table
	Offsets    *offset.Table
	Members    *group.Members
	InOrder    Readers
	Redirector *Redirector
	// Broker is the name of this broker group.
	Broker string
	// Ready returns an error unless the broker may advance growths now. It may block.
	Ready func() error
	// Prepare is called before the new queues of a topic take their own messages, with the number of queues before the
	// growth. It may block. After an error, the topic settles again.
	Prepare func(topic string, queues int32) error
	// Route returns the route of a topic that clients get now, or nil if the broker has no name server.
	Route func(ctx context.Context, topic string) (*protocol.TopicRouteData, error)
}

// Service advances growths from phase to phase, and decides which readers wait. All methods may be called concurrently.
type Service struct {
	d     Deps
	wake  chan struct{}
	fault faultlog.Fault

	// mu guards changed, which has the growing topics that Run has not seen yet. No other lock is taken while it is held.
	mu      sync.Mutex
	changed map[string]*timing
}

// timing is since when a master has known a phase of a growth.
type timing struct {
	seen  *topic.Config
	since time.Time
}

// New returns a Service.
func New(d Deps) *Service {
	return &Service{d: d, wake: make(chan struct{}, 1), changed: map[string]*timing{}}
}

// Changed must be called after a topic was created or changed. It does not block.
func (s *Service) Changed(name string) {
	if t := s.d.Topics.Get(name); t == nil || !t.Growth.Unfinished() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed[name] = new(timing)
	background.Notify(s.wake)
}

// Run advances the growths until ctx ends. It must run while the broker is the master.
func (s *Service) Run(ctx context.Context) error {
	s.d.Topics.Each(func(name string, _ *topic.Config) bool {
		s.Changed(name)
		return true
	})
	growing := map[string]*timing{}
	for ctx.Err() == nil {
		s.mu.Lock()
		maps.Copy(s.changed, growing) // Another change of a topic does not restart its time.
		growing, s.changed = s.changed, map[string]*timing{}
		s.mu.Unlock()
		if len(growing) == 0 {
			select {
			case <-ctx.Done():
			case <-s.wake:
			}
			continue
		}
		ready := s.d.Ready() == nil
		for name, at := range growing {
			if !ready || ctx.Err() != nil {
				*at = timing{} // Producers may not get the route either.
			} else if s.advance(ctx, name, at) {
				delete(growing, name)
			}
		}
		background.Wait(ctx, tick, nil)
	}
	return nil
}

// advance ends the phases of a topic that are due. It reports whether the topic is no longer growing.
func (s *Service) advance(ctx context.Context, name string, at *timing) (done bool) {
	t := s.d.Topics.Get(name)
	if t == nil || !t.Growth.Unfinished() {
		s.d.Redirector.hold(name, false)
		return true
	}
	var err error
	switch step := t.Growth.Last(); {
	case step.Phase == protocol.GrowthOpening:
		err = s.finish(t)
	case !t.SameGrowth(at.seen):
		if err = s.checkRoute(ctx, t); err == nil {
			*at = timing{seen: t, since: time.Now()}
		}
	case time.Since(at.since) >= step.Settle:
		*at = timing{} // The time begins again if the route was lost meanwhile.
		if err = s.checkRoute(ctx, t); err == nil {
			err = s.finish(t)
		}
	}
	if err != nil && ctx.Err() == nil {
		err = fmt.Errorf("topic %s: %w", name, err)
		s.fault.FailedBecause(s.d.Logger, slog.LevelWarn, "an ordered topic cannot finish its growth yet", err)
	}
	return false
}

// checkRoute returns an error unless producers that refresh their route now get all queues of a topic.
func (s *Service) checkRoute(ctx context.Context, t *topic.Config) error {
	data, err := s.d.Route(ctx, t.TopicName)
	if err != nil || data == nil {
		return err
	}
	hasAll := func(q protocol.QueueData) bool {
		return q.BrokerName == s.d.Broker && q.WriteQueueNums == t.WriteQueueNums
	}
	if !slices.ContainsFunc(data.QueueDatas, hasAll) {
		return errors.New("the name servers do not have its new queues")
	}
	if data.OrderTopicConf != "" && !slices.ContainsFunc(protocol.ParseOrderConf(data.OrderTopicConf), hasAll) {
		return fmt.Errorf("ORDER_TOPIC_CONFIG lacks its new queues: run 'goddard mqadmin updateOrderConf -m put -t %s -v %s:%d'",
			t.TopicName, s.d.Broker, t.WriteQueueNums)
	}
	return nil
}

// finish completes the remaining phases of a growth. After an error, it must be called again.
func (s *Service) finish(t *topic.Config) error {
	name, step := t.TopicName, t.Growth.Last()
	if step.Phase == protocol.GrowthSettling {
		if err := s.d.Prepare(name, step.From); err != nil {
			return err
		}
		s.d.Redirector.hold(name, true)
	}
	if err := s.d.Topics.AdvanceGrowth(t, protocol.GrowthStep{From: step.From, Phase: protocol.GrowthOpening}); err != nil {
		return err
	}
	s.d.Redirector.hold(name, false)
	t = s.d.Topics.Get(name)
	if t == nil || t.Growth.Last().Phase != protocol.GrowthOpening { // Another change came first.
		return nil
	}
	ends := make([]int64, step.From)
	for id := range step.From {
		ends[id] = s.d.Store.NextOffset(name, id)
	}
	s.d.Logger.Info("the new queues of an ordered topic take their own messages", "topic", name, "queues", t.WriteQueueNums,
		"before", step.From)
	return s.d.Topics.AdvanceGrowth(t, protocol.GrowthStep{From: step.From, Phase: protocol.GrowthDone, Ends: ends})
}
