// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package canary

// When a lane may copy the messages that it cannot reassign, and when it has to keep them.

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// pollInterval is the longest time between two requests of a consumer that waits for messages.
const pollInterval = 35 * time.Second

// kept is the blockedError of a lane that has messages which it cannot hand back.
type kept struct{ blockedError }

func (k kept) Unwrap() error { return k.blockedError }

func isKept(err error) bool {
	_, ok := errors.AsType[kept](err)
	return ok
}

// keeps returns the error which says that a lane keeps messages of a topic or of a retry topic for a reason.
func (s *Service) keeps(e *entry, topic, reason string) error {
	what := "unread messages"
	if protocol.IsRetryTopic(topic) {
		what = "retries"
	}
	text := fmt.Sprintf("lane %s has %s in topic %s that cannot go to the base, because %s: let a member of the lane "+
		"consume them, or skip them with 'goddard offset reset'", e.name(), what, topic, reason)
	if !s.defines(e) {
		text += fmt.Sprintf(". Before that, run 'goddard group create %s --lane-of %s --lane-percent 0'",
			e.name(), e.base())
	}
	return kept{blockedError(text)}
}

// whyOrdered returns why a lane's messages of a topic must not be handled after newer messages, or "".
func (s *Service) whyOrdered(e *entry, topic string) string {
	if e.Orderly || s.readsInOrder(e.base(), e.name()) {
		return "group " + e.base() + " consumes in order"
	}
	return s.whyOutdated(topic)
}

// whyOutdated returns why a late message of a topic would do harm in any group, or "".
func (s *Service) whyOutdated(name string) string {
	if t := s.d.Topics.Get(name); t != nil && t.CleanupPolicy == topic.Compaction {
		return "topic " + name + " is compacted, and an old value would replace a newer one"
	}
	return ""
}

// whyNoCopy returns why a lane must not copy its unread messages of a topic to the base, or "".
func (s *Service) whyNoCopy(e *entry, topic string) string {
	return cmp.Or(s.whyOrdered(e, topic), s.whyUndelivered(e, topic))
}

// whyUndelivered returns why the base might not get a message of a topic from its retry topic. It returns "" only if
// there is evidence that the base will get it.
func (s *Service) whyUndelivered(e *entry, topic string) string {
	base := e.base()
	switch {
	case !s.baseReads(e, topic):
		return "group " + base + " does not read topic " + topic
	case !s.readsRetries(base, topic):
		return "group " + base + " has no member that reads retries"
	case s.outlastsCopies(base, topic) && !s.consumesNow(base, topic):
		return "group " + base + " is not consuming, and a copy could expire before the message in topic " + topic
	}
	return ""
}

// readsRetries reports whether a base is known to get the messages of a topic that are in its retry topic.
func (s *Service) readsRetries(base, topic string) bool {
	retries := protocol.RetryTopic(base)
	members := s.d.Members.Consumers(base)
	t := s.d.Topics.Get(retries)
	switch {
	case t != nil && !protocol.CanRead(t.Perm), members != nil && members.Model == protocol.Broadcasting:
		return false
	case s.wants(base, retries), s.pop.Pops(base, topic): // package pop forwards the retries
		return true
	}
	return members == nil && s.requests.askedWithin(base, retries, pollInterval)
}

// outlastsCopies reports whether a topic may keep its messages for longer than the retry topic of a base.
func (s *Service) outlastsCopies(base, topic string) bool {
	for _, name := range []string{topic, protocol.RetryTopic(base)} {
		if t := s.d.Topics.Get(name); t != nil && (t.Reserved != 0 || t.Attributes[attr.LocalTime] != "") {
			return true
		}
	}
	return false
}

// consumesNow reports whether a base has a connected member that asks for the messages of a topic.
func (s *Service) consumesNow(base, topic string) bool {
	if s.d.Members.Consumers(base) == nil { // some POP consumers send no heartbeats
		return s.pop.Pops(base, topic) && s.requests.askedWithin(base, topic, presentFor)
	}
	return s.requests.askedWithin(base, topic, pollInterval)
}

// checkReturn returns a blockedError if a lane that stopped now would keep retries, or messages below a physical
// offset.
func (s *Service) checkReturn(e *entry, before int64) error {
	if !s.d.Groups.Exists(e.base()) {
		return nil
	}
	if err := s.checkPassed(e, s.topicsToFinish(e), before, s.whyNoCopy); err != nil {
		return err
	}
	return s.checkRetries(e)
}

// checkPassed returns a blockedError if hasPassed is true in one of the topics for which why returns a reason.
func (s *Service) checkPassed(e *entry, topics []string, before int64, why func(*entry, string) string) error {
	for _, topic := range topics {
		reason := why(e, topic)
		if reason == "" {
			continue
		}
		passed, err := s.hasPassed(e, topic, before)
		if err != nil {
			return err
		}
		if passed {
			return s.keeps(e, topic, reason)
		}
	}
	return nil
}
