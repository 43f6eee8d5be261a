// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forJavaTimeout limits how long saveForJava delays a stop.
const forJavaTimeout = 10 * time.Second

// closeTimers closes the index of timed messages. A slave with a fixed role first prepares its store for a Java broker.
func (s *State) closeTimers() error {
	if s.d.FixedRole && s.d.Replica && s.known.Load() && !s.Leads() {
		if err := s.saveForJava(); err != nil {
			s.log.Warn("a Java broker that starts on this store may deliver delayed or timed messages again; Goddard will not", "err", err)
		}
	}
	return s.d.Timers.Close()
}

// saveForJava writes which delayed and timed messages the master has delivered, in the files that a Java broker reads. Java
// reads neither the progress records nor the deliveries after them.
func (s *State) saveForJava() error {
	timers := s.TimerProgress()
	if _, end := s.store.QueueRange(protocol.TopicWheelTimer, 0); end == 0 {
		timers = nil
	}
	from := s.store.LogEnd()
	if at := s.d.Delay.LogOffset(); at > 0 && len(s.store.QueueIDs(protocol.TopicSchedule)) > 0 {
		from = min(from, at)
	}
	if timers != nil {
		from = min(from, timers.LogOffset)
	}
	ctx, cancel := context.WithTimeout(context.Background(), forJavaTimeout)
	defer cancel()
	delivered, err := redelivery.FindDelivered(ctx, s.store, from, s.store.LogEnd())
	err = errors.Join(err, s.d.Delay.SkipDelivered(s.store, delivered))
	if timers != nil {
		err = errors.Join(err, s.d.Timers.WriteIndex(ctx, s.store, timers, delivered))
	}
	return err
}
