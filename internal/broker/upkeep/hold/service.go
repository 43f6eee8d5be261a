// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package hold

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/readers"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/diskshare"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Deps holds the dependencies of a Service that exist before the store is opened.
type Deps struct {
	Logger    *slog.Logger
	Topics    *topic.Table
	Groups    *group.Table
	Readers   *readers.List
	Learnt    *learnt.Table
	FileBytes int64 // is the size of a log file
	Config    func() *store.RetentionConfig
	// RetentionChosen reports whether the operator has set fileReservedTime, which is a promise to delete.
	RetentionChosen func() bool
	// Private is true if access control is on. See protocol.HoldError.
	Private bool
}

// Parts holds the dependencies that need an assembled broker.
type Parts struct {
	Store    *store.Store
	IsMaster func() bool
	// MasterBegin returns the physical offset at which the log begins that this broker copies, or 0 if that is not
	// known. It may block.
	MasterBegin func() int64
	// OffsetByTime returns the first offset of a queue whose message was stored at ms or later, also outside the log.
	OffsetByTime func(ctx context.Context, q store.QueueName, ms int64) (int64, error)
	// MovedWhole reports whether messages of a topic are in segments for its long retention time. It may be nil.
	MovedWhole func(topic string) bool
	// Resends returns which dead letters of a topic were resent.
	Resends func(topic string) protocol.Resends
	// Filter returns the filter of a subscription, or nil if all messages match.
	Filter func(group, topic, kind, expression string) (store.Filter, error)
	// OtherGroups is groupview.View.OtherGroups. It may be nil.
	OtherGroups func(group, topic string, id int32, from, end int64) int64
	Segments    Segments
}

// Segments is what a Service needs to know of package retain.
type Segments interface {
	// MayMove reports whether wanted messages leave the log, so that a hold costs only its own size. It may block.
	MayMove(holdUnread bool) bool
	// Verdict returns what the backlogs on the disk must do. It does not block.
	Verdict() *diskshare.Verdict
	// Measure returns a function that gives the size of the offsets [from, end) of a queue within w. It may block.
	Measure(w Want) func(from, end int64) int64
}

// Service finds the holds of a broker. Its methods may be called concurrently, except those that retention calls.
type Service struct {
	d     Deps
	parts vsync.Pointer[Parts]
	// leadsSince is nil until the broker is the master, and has the progress of all groups.
	leadsSince vsync.Pointer[time.Time]
	surveyed   vsync.Pointer[survey]
	unattended vsync.Pointer[unattended]
	// found has the holds that Wanted has found since the last survey, which saves the next survey from searching them.
	found vsync.Pointer[[]*topicHolds]
	scans scans
	// times and positions have the store times and physical offsets of the messages with which backlogs begin.
	times, positions heads
	// attended has the holds that were found with a member. alive also has those that had lost nothing, and abandoned
	// those that were found abandoned.
	attended, alive, abandoned sightings

	// Only retention uses the remaining fields.

	// lastTopic has held the first log file at the last search. It usually still does, which saves a search of all topics.
	lastTopic string
	// lostLetters has the number of removed dead letters that are not reported yet, by group.
	lostLetters map[string]int64
}

// New returns a Service that holds the whole log until Connect is called.
func New(d Deps) *Service { return &Service{d: d, lostLetters: map[string]int64{}} }

// Connect completes the Service.
func (s *Service) Connect(p Parts) { s.parts.Store(&p) }

// complete reports whether the broker is the master, and has the progress of all groups.
func (s *Service) complete() bool { return s.leadsSince.Load() != nil }

// Component returns the entry for the list of the broker's stateful parts.
func (s *Service) Component() state.Component {
	return state.Component{Name: "holds of the log", Run: s.run, Expired: s.countLostLetters, Cleaned: s.reportLostLetters}
}

// ErrNotKnown is returned until a new master has the progress of all groups.
var ErrNotKnown = errors.New("the broker does not know yet which messages are unread")

// Needs implements retention.Hold.
func (s *Service) Needs(end int64, expired func(topic string) bool) error {
	p := s.parts.Load()
	switch {
	case p != nil && !p.IsMaster():
		return nil
	case p == nil || !s.complete():
		return ErrNotKnown
	}
	if t := s.endlessBelow(end); t != "" {
		return &protocol.HoldError{Endless: t, Private: s.d.Private}
	}
	h := s.oldestBelow(end, func(t *topic.Config) bool { return !expired(t.TopicName) })
	if h == nil {
		return nil
	}
	e := &protocol.HoldError{Holds: []protocol.LogHold{h.LogHold}, Private: s.d.Private}
	for _, other := range s.Surveyed() { // One remedy shall cover all that would hold the next files.
		if other.Large && (other.Group != h.Group || other.Topic != h.Topic) {
			e.Holds = append(e.Holds, other)
		}
	}
	return e
}

// Refusal returns a *protocol.HoldError if sends to a topic must be refused, because the messages that it must keep
// fill the disk. It does not block.
func (s *Service) Refusal(topic string) error {
	refused := s.Refused()
	if len(refused) == 0 {
		return nil
	}
	bytes, ok := refused[topic]
	if !ok {
		return nil
	}
	e := &protocol.HoldError{Topic: topic, Bytes: bytes, Private: s.d.Private}
	for _, other := range refused {
		e.OtherBytes += other
	}
	e.OtherBytes -= bytes
	if s.IsEndless(topic) {
		e.Endless = topic
	}
	if last := s.surveyed.Load(); last != nil {
		e.Holds = last.large[topic]
	}
	return e
}

// Refused returns diskshare.Verdict.Refused. It does not block. The caller must not modify the result.
func (s *Service) Refused() map[string]int64 {
	if p := s.parts.Load(); p != nil {
		return p.Segments.Verdict().Refused
	}
	return nil
}

// Wants implements retention.Hold.
func (s *Service) Wants(end int64) bool {
	p := s.parts.Load()
	switch {
	case !s.extends():
		return false
	case p != nil && !p.IsMaster():
		return p.MasterBegin() < end
	case p == nil || !s.complete():
		return true
	}
	inFile := func(span readers.Span) bool { return s.physicalOffset(span) < end }
	wanted := false
	s.d.Topics.Each(func(_ string, t *topic.Config) bool {
		if s.mayOutlast(t) && !keptOutsideLog(t) {
			wanted = slices.ContainsFunc(s.d.Readers.Started(t), inFile)
			for _, spans := range s.unfinished(t) {
				wanted = wanted || slices.ContainsFunc(spans, inFile)
			}
		}
		return !wanted
	})
	return wanted
}

// extends reports whether holds outlast the broker's retention time.
func (s *Service) extends() bool {
	cfg := s.d.Config()
	return cfg.UnreadReserved > cfg.Reserved && !s.d.RetentionChosen()
}

// mayOutlast reports whether nobody has given a topic a retention time, so that its unread messages may stay longer. An
// assumed time applies to them only without holdUnreadMessages, where they would keep the whole log.
func (s *Service) mayOutlast(t *topic.Config) bool {
	return t.Reserved == 0 || (t.ReservedAssumed && s.d.Config().HoldUnread)
}

// Outlasts implements retention.Hold.
func (s *Service) Outlasts(topic string) bool {
	t := s.d.Topics.Get(topic)
	return t != nil && !keptOutsideLog(t) && s.mayOutlast(t) && s.unreadTime() > t.Reserved
}

// IsEndless reports whether all messages of a topic are firm, because they never expire.
func (s *Service) IsEndless(name string) bool {
	t := s.d.Topics.Get(name)
	return t != nil && t.NeverExpires() && s.mayRefuse(name) && !keptOutsideLog(t) && !protocol.OnlyForDelivery(name)
}

// endlessBelow returns a topic that never expires and has a message below a physical offset, or "".
func (s *Service) endlessBelow(end int64) string {
	st := s.parts.Load().Store
	for name := range s.d.Topics.Reserved() {
		if !s.IsEndless(name) {
			continue
		}
		for _, id := range st.QueueIDs(name) {
			all := readers.Span{Queue: store.QueueName{Topic: name, QueueID: id}}
			if all.From, all.End = st.QueueRange(name, id); all.From < all.End && s.physicalOffset(all) < end {
				return name
			}
		}
	}
	return ""
}

// oldestBelow returns a firm or undecided hold that begins below a physical offset in one of the selected topics, or nil.
func (s *Service) oldestBelow(end int64, selected func(*topic.Config) bool) (oldest *hold) {
	now := s.parts.Load().Store.Now()
	search := func(_ string, t *topic.Config) bool {
		if t == nil || keptOutsideLog(t) || !selected(t) {
			return true
		}
		for _, h := range s.holdsIn(context.Background(), t, now).holds {
			if !h.undecided || !s.mayRefuse(h.Topic) {
				h.spans = h.firm
			}
			s.locate(h)
			if h.begin < end && (oldest == nil || h.compare(oldest) < 0) {
				oldest = h
			}
		}
		return true
	}
	search(s.lastTopic, s.d.Topics.Get(s.lastTopic))
	if oldest == nil {
		s.d.Topics.Each(search)
	}
	if oldest != nil {
		s.lastTopic = oldest.Topic
	}
	return oldest
}
