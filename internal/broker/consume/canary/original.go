// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// A member of a lane can write anything to the lane's retry topic. So the base never gets the content of a retry, but
// the message in the topic to which the retry can be traced.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"math"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/deferred/redelivery"
	"github.com/goddard-mq/goddard/internal/broker/table/retry"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// maxChain limits how many earlier retries of a message are followed.
	maxChain = 64
	// maxSameID limits how many messages with the id of a retry are examined.
	maxSameID = 8
)

// originalForBase returns the message that the base gets for a retry of a lane, or a blockedError if the lane has to
// keep the retry.
func (s *Service) originalForBase(e *entry, m *message.Record) (*message.Record, error) {
	stored := string(m.Topic)
	topic, mark := protocol.SplitPopRetryTopic(e.name(), stored)
	if mark == protocol.NotRetried {
		topic = retry.ClaimedOrigin(s.d.Topics, stored, redelivery.Origin(m))
	}
	original, err := s.originalOf(m, topic)
	if err != nil {
		return nil, err
	}
	if original == nil {
		return nil, s.keeps(e, stored, "this broker does not have the original of one of them")
	}
	if reason := cmp.Or(s.whyOutdated(topic), s.whyUndelivered(e, topic)); reason != "" {
		return nil, s.keeps(e, stored, reason)
	}
	return original, nil
}

// originalOf returns the message of a topic of which m is a retry, or nil.
func (s *Service) originalOf(m *message.Record, topic string) (*message.Record, error) {
	if !split.Divides(topic) || !s.d.Topics.Exists(topic) {
		return nil, nil
	}
	id, _ := message.FindProperty(m.Properties, message.PropUniqueKey)
	isOriginal := func(r *message.Record) bool {
		ownID, _ := message.FindProperty(r.Properties, message.PropUniqueKey)
		same := bytes.Equal(id, ownID) && (len(id) > 0 || bytes.Equal(m.Body, r.Body))
		return same && string(r.Topic) == topic && s.d.Topics.Existed(topic, r.PhysicalOffset)
	}
	for r, i := m, 0; i < maxChain && sourceOf(r) >= 0; i++ {
		var err error
		r, err = redelivery.Read(s.d.Store, sourceOf(r))
		if errors.Is(err, store.ErrNoMessage) {
			break
		}
		if err != nil || isOriginal(r) {
			return r, err
		}
	}
	if len(id) == 0 {
		return nil, nil
	}
	// A client whose send-back has failed sends the retry itself, and names the original only by its id.
	found, err := s.d.Store.Query(context.Background(), topic, string(id), maxSameID, 0, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	records, err := message.DecodeAll(found.Records)
	for i := range records {
		if isOriginal(&records[i]) {
			return &records[i], nil
		}
	}
	return nil, err
}

// sourceOf returns the physical offset of the record of which a retry claims to be a copy, or a negative number.
func sourceOf(r *message.Record) int64 {
	if !redelivery.HoldsCopies(string(r.Topic)) {
		return -1
	}
	id, _ := message.FindProperty(r.Properties, message.PropOriginID)
	if _, physicalOffset, err := message.ParseOffsetID(string(id)); err == nil {
		return physicalOffset
	}
	return r.PreparedOffset - 1 // see the copies of package pop
}
