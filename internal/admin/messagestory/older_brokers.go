// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagestory

// Java brokers do not know protocol.FindCopies.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// askOlder answers a request with the queries by key that all brokers know. The copies have no readers.
func (t *Teller) askOlder(ctx context.Context, b admin.Broker, h *protocol.FindCopiesHeader) (*answer, error) {
	a := &answer{broker: b.Name, older: true}
	var mu sync.Mutex // guards a
	q := messageadmin.KeyQuery{Key: h.Key, Since: time.UnixMilli(h.Begin), Until: time.UnixMilli(h.End), Max: int(h.Max)}
	q.Each = func(m *messageadmin.Stored) {
		mu.Lock()
		defer mu.Unlock()
		a.Copies = append(a.Copies, protocol.CopyOf(&m.Record))
	}
	q.Gap = func(admin.Broker) {
		mu.Lock()
		defer mu.Unlock()
		a.Cut = true
	}
	target := admin.Target{Cluster: b.Cluster, Broker: b.Name}
	all, err := messageadmin.SearchKey(ctx, t.Conn, target, q)
	if errors.Is(err, messageadmin.ErrNoSearch) {
		_, err = messageadmin.InEachTopic(ctx, t.Conn, target, q, func(topic string) bool {
			holdsCopies := protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic)
			return namespace.Contains(h.Within, topic) && (holdsCopies || topic == cmp.Or(h.Origin, topic))
		})
	} else if all != nil && all.Searched < all.Topics {
		a.Cut = true
	}
	_, waitingErr := messageadmin.WaitingByKey(ctx, t.Conn, target, q)
	q.Topic = protocol.TopicTransCheckMax
	_, givenUpErr := messageadmin.ByKey(ctx, t.Conn, target, q)
	for _, failure := range []error{waitingErr, givenUpErr} {
		if !errors.Is(failure, admin.ErrNoTopic) && !admin.IsCode(failure, protocol.NoPermission) {
			err = cmp.Or(err, failure)
		}
	}
	if h.Expiry && h.Origin != "" && len(a.Copies) == 0 {
		a.Topics, a.Expiry = t.expiryOf(ctx, target, h.Origin)
	}
	return a, err
}

// expiryOf returns CopyList.Topics and CopyList.Expiry for one topic.
func (t *Teller) expiryOf(ctx context.Context, target admin.Target, topic string) (int32, *protocol.Expiry) {
	spans, err := topicadmin.Spans(ctx, t.Conn, target, topic)
	all := &protocol.Expiry{}
	if errors.Is(err, admin.ErrNoTopic) {
		return 0, all
	}
	if err != nil {
		return 1, nil
	}
	for _, s := range spans {
		var queue protocol.Expiry
		if s.Count() > 0 {
			queue.Oldest = s.Oldest.UnixMilli()
		}
		if s.First > 0 {
			queue.CompleteFrom = cmp.Or(queue.Oldest, time.Now().UnixMilli())
		}
		all.Add(queue)
	}
	return 1, all
}

// addMissingReaders asks group by group for the readers of the copies that have come without them. Of the retries of
// a group, only the last one needs a reader.
func (t *Teller) addMissingReaders(ctx context.Context, s *Story) (err error) {
	for _, c := range s.copies {
		own := s.byGroup[c.Group]
		isRetry := protocol.IsRetryTopic(c.Topic)
		if !c.summarized || protocol.IsSystemTopic(c.Topic) || (isRetry && c != own[len(own)-1]) {
			continue
		}
		tracks, failure := messageadmin.Tracks(ctx, t.Conn, c.stored())
		if !errors.Is(failure, admin.ErrNoTopic) && !admin.IsCode(failure, protocol.NoPermission) {
			err = cmp.Or(err, failure)
		}
		tracks = slices.DeleteFunc(tracks, func(track messageadmin.Track) bool {
			return admin.IsCode(track.Err, protocol.NoPermission) || (isRetry && track.Group != c.Group)
		})
		c.errs = map[string]error{}
		for _, track := range tracks {
			reader := protocol.MessageReader{Group: track.Group, Status: track.Status, Pops: track.Pops, Side: track.Side}
			if track.State != messageadmin.TrackOffline {
				reader.Connected = someMembers
			}
			if reader.Status == protocol.StatusDeadLetter && len(s.byGroup[track.Group]) > 0 {
				reader.Status = protocol.StatusPassed // The copies show whether the dead letter is older or newer than c.
			}
			c.Readers = append(c.Readers, reader)
			c.errs[track.Group] = track.Err
		}
		c.Hide(t.maySee)
	}
	return err
}

// someMembers stands for an unknown number of connected members, which is not 0.
const someMembers = -1

// stored returns as much of the record as messageadmin.Tracks needs.
func (c *Copy) stored() *messageadmin.Stored {
	m := &messageadmin.Stored{Broker: c.Broker}
	m.Topic = []byte(c.Topic)
	m.QueueID, m.QueueOffset = c.QueueID, c.Offset
	m.StoreTimestamp = c.Stored
	m.Properties = message.AppendProperty(nil, message.PropUniqueKey, c.ID)
	m.Properties = message.AppendProperty(m.Properties, message.PropTags, c.Tag)
	return m
}
