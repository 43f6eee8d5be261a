// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
)

// HoldError is the reason why unread messages make a broker refuse sends.
type HoldError struct {
	// Topic is the refused topic, and Bytes the size of its unread messages. Topic is "" if all sends are refused.
	Topic string
	Bytes int64
	// OtherBytes is the size of the unread messages of the other refused topics.
	OtherBytes int64
	// Endless is the name of a topic that never expires, if its messages cause the refusal instead of unread ones.
	Endless string
	// Holds has the holds that cause the refusal, the largest first.
	Holds []LogHold
	// Private is true if access control is on. Error then names no hold, because it does not know who reads its text.
	Private bool
}

// wholeLogRemedy ends the text of a refusal of all sends, which occurs only while backlogs cannot move out of the log.
const wholeLogRemedy = ". When no Java broker is left, 'goddard cluster upgrade finish' keeps a backlog from stopping other " +
	"topics. With 'goddard config set holdUnreadMessages=false', a full disk removes unread messages instead"

// maxNamed is the number of groups or topics that the text of a HoldError names.
const maxNamed = 10

// Error implements error.
func (e *HoldError) Error() string { return e.text(func(*LogHold) bool { return !e.Private }) }

// LogValue implements slog.LogValuer. The server's log names all holds.
func (e *HoldError) LogValue() slog.Value {
	open := *e
	open.Private = false
	return slog.StringValue(open.text(func(*LogHold) bool { return true }))
}

// NameHolds returns a text that contains that of err. If err wraps a HoldError, the result names the visible holds.
func NameHolds(text string, err error, visible func(*LogHold) bool) string {
	if e, ok := errors.AsType[*HoldError](err); ok {
		return strings.Replace(text, e.Error(), e.text(visible), 1)
	}
	return text
}

func (e *HoldError) text(visible func(*LogHold) bool) string {
	var first *LogHold
	var groups, topics []string
	for i := range e.Holds {
		h := &e.Holds[i]
		if len(groups) == maxNamed && (len(topics) == maxNamed || slices.Contains(topics, h.Topic)) {
			continue
		}
		if visible(h) {
			first = cmp.Or(first, h)
			groups = withName(groups, h.Group)
			topics = withName(topics, h.Topic)
		}
	}
	who := "group " + strings.Join(groups, ", ")
	switch {
	case len(groups) == 0:
		who = "its groups"
	case len(groups) == maxNamed && len(e.Holds) > maxNamed:
		who += " and others"
	}
	switch {
	case e.Endless != "" && e.Topic != "":
		return fmt.Sprintf("%s: topic %s has %d MiB that never expire: %s", ErrTopicFull, e.Topic, e.Bytes>>20, EndlessRemedy(e.Topic))
	case e.Endless != "" && e.Private:
		return "they have messages of a topic that never expires, which the server's log names" + wholeLogRemedy
	case e.Endless != "":
		return fmt.Sprintf("topic %s never expires: %s", e.Endless, EndlessRemedy(e.Endless)+wholeLogRemedy)
	case e.Topic != "" && e.OtherBytes > e.Bytes:
		return fmt.Sprintf("%s: topic %s has %d MiB that %s must still read, and other topics have %d MiB, which an administrator "+
			"sees with 'goddard group check': %s", ErrTopicFull, e.Topic, e.Bytes>>20, who, e.OtherBytes>>20, HoldRemedy(e.Topic))
	case e.Topic != "":
		return fmt.Sprintf("%s: topic %s has %d MiB that %s must still read: %s", ErrTopicFull, e.Topic, e.Bytes>>20, who, HoldRemedy(e.Topic))
	case first == nil:
		return "consumer groups have unread messages in them, which an administrator sees with 'goddard group check'" + wholeLogRemedy
	case len(groups) == 1:
		return fmt.Sprintf("%s has %d unread messages in topic %s: %s", who, first.Messages, first.Topic, HoldRemedy(topics...)+wholeLogRemedy)
	}
	return fmt.Sprintf("group %s has %d unread messages in topic %s, and the log is held by %s: %s",
		first.Group, first.Messages, first.Topic, who, HoldRemedy(topics...)+wholeLogRemedy)
}

func withName(names []string, name string) []string {
	if len(names) == maxNamed || slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

// HoldRemedy returns the ways to end the large holds in some topics.
func HoldRemedy(topics ...string) string {
	command := "goddard offset release"
	for _, topic := range topics {
		command += " " + TopicWord(topic)
	}
	return "let the groups consume them, add disk space, or give them up with '" + command + "'"
}

// EndlessRemedy returns the ways to make room for a topic that never expires.
func EndlessRemedy(topic string) string {
	return fmt.Sprintf("add disk space, remove old messages with 'goddard topic purge %s --before AGE', "+
		"or let them expire with 'goddard topic update %[1]s --retention TIME'", TopicWord(topic))
}

// TopicWord returns the name of a topic as a word of a command.
func TopicWord(topic string) string {
	if strings.Contains(topic, "|") { // This is the only character of a name that a shell treats specially.
		return `"` + topic + `"`
	}
	return topic
}
