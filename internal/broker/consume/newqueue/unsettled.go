// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package newqueue

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// answerWait is how long consumers wait for the first answers about a topic. Java clients give up after 3 s.
	answerWait = 2 * time.Second
	// retryPause is the time after which the peers are asked again about the unsettled topics.
	retryPause = 2 * time.Second
	// retryPerTopic lengthens that pause if there are thousands of them. Each costs a request to every peer, which
	// would keep the servers busy just when one of them has to take over.
	retryPerTopic = 2 * time.Millisecond
	// newTime is how long after its first message a queue counts as new: for every group if its topic is
	// unsettled, and otherwise for those that had subscribed before.
	newTime = time.Hour
	// maxResumed limits the topics about which a new master asks.
	maxResumed = 1000
)

// unsettled is a topic whose consumers on other broker groups are not all known yet.
type unsettled struct {
	// asked ends after the first attempt to ask the peers, or after answerWait.
	asked   context.Context
	endWait context.CancelFunc
	// tried is true after the first attempt. Only Starter.run uses it.
	tried bool
	// created is true if the topic is new, and false if this master has only found it without readers.
	created bool
	// enrolled has the members that earlier attempts have enrolled. They must not return after their expiry. Only
	// Starter.run uses it.
	enrolled map[memberKey]bool
	// awaited has the clients in the mode BROADCASTING that are known already. It is nil unless this master has created
	// the topic, because another one does not know which clients have begun. Only Starter.run uses it.
	awaited map[protocol.Broadcaster]bool
}

type memberKey struct{ group, client string }

// spansBrokers reports whether the consumers of a topic on other broker groups need offsets here.
func (s *Starter) spansBrokers(name string) bool {
	return !s.d.Alone() && !s.d.Topics.IsSystem(name) && !protocol.IsRetryTopic(name)
}

// Created implements topic.Hooks.Created.
func (s *Starter) Created(c *topic.Config) {
	if !s.d.Term.Leads() || protocol.IsRetryTopic(c.TopicName) {
		return
	}
	s.startSubscribers(c)
	awaited := map[protocol.Broadcaster]bool{}
	s.awaitInNewTopic(c.TopicName, c.ReadQueueNums, s.d.Local.Broadcasters(c.TopicName), awaited)
	if s.spansBrokers(c.TopicName) {
		s.add(c.TopicName, &unsettled{created: true, awaited: awaited})
	}
}

func (s *Starter) add(name string, u *unsettled) {
	u.enrolled = map[memberKey]bool{}
	u.asked, u.endWait = context.WithTimeout(context.Background(), answerWait)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsettled[name] = u
	background.Notify(s.wake)
}

func unsettledKey(name string) learnt.Key { return learnt.Key{Kind: learnt.Unsettled, Topic: name} }

// lead continues the work of the last master. It asks about the topics for which that master has missed an answer, and
// about the newest topics in which no group has an offset, since the first attempt may have been interrupted.
func (s *Starter) lead() error {
	s.broadcasters.lead()
	var unread []*topic.Config
	s.d.Topics.Each(func(name string, c *topic.Config) bool {
		if s.spansBrokers(name) && len(s.d.Local.Of(name)) == 0 {
			unread = append(unread, c)
		}
		return true
	})
	slices.SortFunc(unread, func(a, b *topic.Config) int { return cmp.Compare(b.Since, a.Since) })
	for _, c := range unread[:min(len(unread), maxResumed)] {
		s.add(c.TopicName, &unsettled{})
	}
	for key := range s.d.Learnt.Of(learnt.Unsettled) {
		s.add(key.Topic, &unsettled{created: true})
	}
	return nil
}

func (s *Starter) find(name string) *unsettled {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unsettled[name]
}

// MayBlock reports whether StartOffset may block for a topic and a group.
func (s *Starter) MayBlock(name, group string) bool {
	_, subscribed := s.d.Members.SubscribedAt(group, name)
	return subscribed || s.find(name) != nil
}

// StartOffset is called for a group that had no offset in a queue. It returns where the group starts, or false if the
// group is new and may choose. If the topic is unsettled, it waits for up to answerWait. It may read from disk.
//
// It also stores the offset. A client takes the answer for a stored offset, and commits nothing until it has consumed a
// message. If it crashed before that, the next owner of the queue would start at the end.
func (s *Starter) StartOffset(name, group string, queue int32) (int64, bool) {
	at, ok := s.chooseStart(name, group, queue)
	if ok && s.mayStore(name, group, queue) {
		s.d.Offsets.Start(name, group, queue, at)
	}
	return at, ok
}

// mayStore reports whether the broker may store the first offset of a group in a queue, in place of a member.
func (s *Starter) mayStore(name, group string, queue int32) bool {
	c := s.d.Topics.Get(name)
	if c == nil || protocol.IsLMQ(name) || queue < 0 || queue >= c.ReadQueueNums {
		return false
	}
	return s.d.Term.Refusal() == nil && s.commitsHere(group) && s.mayStart(c, group)
}

// chooseStart returns the result of StartOffset, and stores nothing.
func (s *Starter) chooseStart(name, group string, queue int32) (int64, bool) {
	u := s.find(name)
	if u != nil {
		<-u.asked.Done()
		u = s.find(name)
	}
	if at, ok := s.d.Offsets.Query(name, group, queue); ok {
		return at, true
	}
	if s.subscribedFirst(name, group, queue) {
		return 0, true
	}
	if u == nil {
		return 0, false
	}
	// The group may have offsets on the peer that has not answered. More messages do less harm than missing ones.
	first, end := s.d.Store.QueueRange(name, queue)
	if first < end && s.d.Store.TimeOfDay().Sub(time.UnixMilli(s.d.Store.EarliestTime(name, queue))) > newTime {
		return 0, false
	}
	return max(first, 0), true
}

// run settles topics and removes late broadcasters until ctx ends.
func (s *Starter) run(ctx context.Context) error {
	var fault faultlog.Fault
	var retry <-chan time.Time
	expiry := time.Tick(expiryPause)
	for {
		again := false
		select {
		case <-ctx.Done():
			return nil
		case <-expiry:
			s.broadcasters.expire()
			continue
		case <-s.wake:
		case <-retry:
			retry, again = nil, true
		}
		err := s.settle(ctx, again)
		switch {
		case err == nil && again:
			fault.Resolved(s.d.Logger, "the consumer groups of new topics are known again")
		case err != nil && again && ctx.Err() == nil:
			fault.FailedBecause(s.d.Logger, slog.LevelWarn, "cannot ask other broker groups who consumes a new topic, "+
				"retrying; until then, groups without an offset start at the beginning of its queues", err)
		}
		if err != nil && retry == nil {
			retry = time.After(s.pause())
		}
	}
}

// pause returns the time until the peers are asked again.
func (s *Starter) pause() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(retryPause, time.Duration(len(s.unsettled))*retryPerTopic)
}

// settle asks about the unsettled topics. It includes those of earlier attempts only if again is true. The error says
// why one of the topics stays unsettled.
func (s *Starter) settle(ctx context.Context, again bool) (err error) {
	s.mu.Lock()
	topics := maps.Collect(maps.All(s.unsettled)) // A clone would be as large as the map has ever been.
	s.mu.Unlock()
	maps.DeleteFunc(topics, func(_ string, u *unsettled) bool { return u.tried && !again })
	if len(topics) == 0 {
		return nil
	}
	names := slices.Collect(maps.Keys(topics))
	results := s.d.Readers(ctx, names)
	var undefined error
	if slices.ContainsFunc(names, func(name string) bool { return topics[name].created }) {
		undefined = s.copyDefinitions(results[0].Definitions)
	}
	changed := false
	var settled []string
	for i, readers := range results {
		name := names[i]
		u := topics[name]
		c := s.d.Topics.Current(name)
		if refusal := s.d.Term.Refusal(); refusal != nil && len(readers.Groups)+len(readers.Members) > 0 {
			readers = Readers{Err: refusal}
		}
		if c == nil || s.find(name) != u { // the topic was deleted
			readers = Readers{}
		} else {
			if u.awaited != nil {
				s.awaitInNewTopic(name, c.ReadQueueNums, readers.Broadcasters, u.awaited)
			}
			if u.created && s.d.Adopt != nil {
				s.d.Adopt(name, &readers.TopicReaders)
			}
			enrolled, failed := s.enroll(c, u, readers.Members)
			changed = s.start(c, readers.Groups) || enrolled || changed
			readers.Err = cmp.Or(readers.Err, undefined, failed)
		}
		if readers.Err == nil {
			settled = append(settled, name)
		} else if u.created {
			s.d.Learnt.Set(unsettledKey(name), "")
		}
		s.mu.Lock()
		if readers.Err == nil && s.unsettled[name] == u {
			delete(s.unsettled, name)
		}
		s.mu.Unlock()
		u.tried = true
		u.endWait()
		err = cmp.Or(err, readers.Err)
	}
	if changed {
		_ = s.d.State.SaveOffsets() // the table logs the error, and is saved again at intervals
	}
	for _, name := range settled { // The fact ends only after the offsets that replace it are saved.
		s.d.Learnt.Delete(unsettledKey(name))
	}
	return err
}

// enroll gives the members of broadcasting groups their offsets, and reports whether there were any.
func (s *Starter) enroll(c *topic.Config, u *unsettled, all []protocol.TopicMember) (changed bool, err error) {
	byGroup := map[string][]protocol.TopicMember{}
	for _, m := range all {
		if !u.enrolled[memberKey{m.Group, m.Client}] && s.mayRead(m.Group) {
			byGroup[m.Group] = append(byGroup[m.Group], m)
		}
	}
	queues := min(c.ReadQueueNums, protocol.MaxQueues)
	for name, members := range byGroup {
		g := s.d.Groups.Get(name)
		if !g.DeliversToAll() {
			err = fmt.Errorf("group %s has deliver.to=all at another broker group, but not here", name)
			continue
		}
		if failed := s.d.Broadcasts.Enroll(g, c.TopicName, queues, members); failed != nil {
			err = fmt.Errorf("enroll the members of group %s: %w", name, failed)
			continue
		}
		changed = true
		for _, m := range members {
			u.enrolled[memberKey{name, m.Client}] = true
		}
	}
	return changed, err
}

// mayStart reports whether a group may get offsets in a topic. A lite group reads no queue of its parent topic, and
// starts at the beginning of each new lite topic.
func (s *Starter) mayStart(c *topic.Config, group string) bool {
	g := s.d.Groups.Get(group)
	return s.mayRead(group) && (g == nil || g.LiteParent() != c.TopicName)
}

// start puts groups at the beginning of the queues in which they have no offset, and reports whether there were any.
func (s *Starter) start(c *topic.Config, groups []string) (changed bool) {
	for _, group := range groups {
		if !s.mayStart(c, group) {
			continue
		}
		for id := range min(c.ReadQueueNums, protocol.MaxQueues) {
			first, _ := s.d.Store.QueueRange(c.TopicName, id)
			if s.d.Offsets.Start(c.TopicName, group, id, max(first, 0)) {
				changed = true
			}
		}
	}
	return changed
}
