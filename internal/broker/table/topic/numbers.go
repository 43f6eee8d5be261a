// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

// The rules for numbered queues at one broker. Package admin/numbering describes how broker groups agree on the numbers.

import (
	"cmp"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SetNumbers gives a topic the queue numbers of a request. It blocks until they are on disk and the slaves have them,
// also if the topic had them already. Errors are those of Update.
func (t *Table) SetNumbers(h *protocol.SetQueueNumbersHeader) error {
	if err := t.o.AllowNumbers(); err != nil {
		return err
	}
	n, err := t.setNumbers(h)
	if err != nil {
		return err
	}
	if n != 0 {
		err = t.settle(n, h.Topic)
	}
	return cmp.Or(err, t.committed())
}

// setNumbers changes the numbers in memory. It returns the number of the change in the journal, or 0 if nothing changed.
func (t *Table) setNumbers(h *protocol.SetQueueNumbersHeader) (uint64, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.names.Get(h.Topic)
	if before == nil {
		return 0, protocol.Errorf(protocol.TopicNotExist, "topic %.255s does not exist", h.Topic)
	}
	present := before.Attributes[protocol.AttrQueueNumbers]
	if present == h.Numbers {
		return 0, nil
	}
	if present != h.Previous {
		return 0, protocol.Errorf(protocol.IllegalOperation, "topic %s: %v", h.Topic, protocol.ErrNumbersChanged)
	}
	if before.Growth.Unfinished() { // A record for a new queue would be stored in another partition than it names.
		return 0, protocol.Errorf(protocol.SystemBusy, "topic %s is growing, and its queues are numbered when it has grown", h.Topic)
	}
	numbers, err := protocol.ParseQueueNumbers(h.Numbers)
	if err != nil {
		return 0, protocol.Errorf(protocol.InvalidParameter, "topic %s: %v", h.Topic, err)
	}
	if old, _ := protocol.ParseQueueNumbers(present); h.Numbers == "" || !numbers.Extends(old) {
		return 0, numberedError(h.Topic, "their numbers cannot change")
	}
	next := withNumbers(&before.TopicConfig, h.Numbers)
	if err := t.checkNumbered(next); err != nil {
		return 0, err
	}
	t.o.Logger.Info("queues of a topic numbered", "topic", h.Topic, "numbers", h.Numbers)
	return t.putLocked(newConfig(next)), nil
}

// withNumbers returns a copy of c that has queue numbers. Queues that wait for their removal stay.
func withNumbers(c *protocol.TopicConfig, numbers string) *protocol.TopicConfig {
	next := c.Clone()
	if next.Attributes == nil {
		next.Attributes = map[string]string{}
	}
	next.Attributes[protocol.AttrQueueNumbers] = numbers
	delete(next.Attributes, attr.ReadQueuesTarget)
	return next
}

// allowNumbers calls Options.AllowNumbers if changes set queue numbers.
func (t *Table) allowNumbers(changes Changes) error {
	if !changes.has('+', protocol.AttrQueueNumbers) {
		return nil
	}
	return t.o.AllowNumbers()
}

// checkCreatesNumbered returns an error if an update brings the first numbers to a topic that exists. Its sender wanted to
// create the topic, and would replace the settings of somebody who was faster. An existing topic gets numbers by SetNumbers.
func checkCreatesNumbered(before *Config, changes Changes) error {
	if before == nil || protocol.IsNumbered(before.Attributes) || !changes.has('+', protocol.AttrQueueNumbers) {
		return nil
	}
	return protocol.Errorf(protocol.IllegalOperation, "topic %s exists already: %v", before.TopicName, protocol.ErrNumbersChanged)
}

// checkNumbersKept returns an error if an update takes a queue or a number away from a numbered topic. before is nil for
// a new topic.
func (t *Table) checkNumbersKept(before *Config, next *protocol.TopicConfig) error {
	if before != nil && protocol.IsNumbered(before.Attributes) {
		_, closing := next.Attributes[attr.ReadQueuesTarget]
		if closing || next.ReadQueueNums < before.ReadQueueNums || next.WriteQueueNums < before.WriteQueueNums {
			return numberedError(next.TopicName, "none can be removed")
		}
		if next.Attributes[protocol.AttrQueueNumbers] != before.Attributes[protocol.AttrQueueNumbers] {
			return numberedError(next.TopicName, "their numbers cannot change")
		}
	}
	if !protocol.IsNumbered(next.Attributes) {
		return nil
	}
	return t.checkNumbered(next)
}

// checkNumbered returns an error unless a topic can have the queue numbers in its attributes.
func (t *Table) checkNumbered(c *protocol.TopicConfig) error {
	if t.IsSystem(c.TopicName) {
		return protocol.Errorf(protocol.IllegalOperation, "topic %s: %v, because it is a system topic", c.TopicName, protocol.ErrNotNumberable)
	}
	numbers, _ := protocol.ParseQueueNumbers(c.Attributes[protocol.AttrQueueNumbers]) // the callers have checked the text
	if n := numbers.CountAt(t.o.Broker); n > c.ReadQueueNums {
		return protocol.Errorf(protocol.InvalidParameter, "topic %s needs %d queues at %s, because that many have a number", c.TopicName, n, t.o.Broker)
	}
	return protocol.CheckNumberable(c)
}

func numberedError(name, consequence string) error {
	return protocol.Errorf(protocol.IllegalOperation, "topic %s: %v, so %s. %s", name, protocol.ErrNumbered, consequence, protocol.NumberedRemedy)
}

// keepNumbers returns the settings of a definition, with the numbers and queues that the topic at this broker must not
// lose. The controllers may have accepted the definition before they learned of the numbers. old is nil for a new topic.
func keepNumbers(old *Config, defined *protocol.TopicConfig) *protocol.TopicConfig {
	if old == nil || !protocol.IsNumbered(old.Attributes) {
		return defined
	}
	text := old.Attributes[protocol.AttrQueueNumbers]
	own, _ := protocol.ParseQueueNumbers(text) // invalid numbers count as none
	if other, _ := protocol.ParseQueueNumbers(defined.Attributes[protocol.AttrQueueNumbers]); len(other) > len(own) && other.Extends(own) {
		text = other.String()
	}
	next := withNumbers(defined, text)
	next.ReadQueueNums = max(next.ReadQueueNums, old.ReadQueueNums)
	next.WriteQueueNums = max(next.WriteQueueNums, old.WriteQueueNums)
	return next
}
