// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"errors"
	"log/slog"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/table/nametable"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// FirstSend describes a send request whose topic does not exist yet. AutoCreate uses it to create the topic.
type FirstSend struct {
	Topic    string
	Template string // the field defaultTopic of the request, usually TBW102
	Queues   int32  // the field defaultTopicQueueNums of the request
	SysFlag  int32  // protocol.TopicFlagUnit if the producer runs in RocketMQ's unit mode
	Addr     string // the address of the sender, for log messages
}

// AutoCreate returns the topic to which a message is sent, and creates it from the template s.Template if it is
// missing. It blocks until the topic is on disk, even if another goroutine is creating it. After an error, the topic is
// not on disk.
//
// It creates nothing and returns nil, nil in these cases:
//   - The template is missing, or lacks the inherit permission.
//   - The template is TBW102, and autoCreateTopicEnable is off.
//
// It creates nothing and returns a *protocol.Error in these cases:
//   - The name begins with rmq_sys_, and is not one of the broker's system topics.
//   - The number of topics has reached autoCreateTopicLimit.
//   - The callback Options.Known reports that the topic must not have queues on this broker.
//   - The callback Options.Admit refuses the topic.
func (t *Table) AutoCreate(s FirstSend) (*Config, error) {
	var known *protocol.TopicConfig
	var refusal error
	if t.o.Known != nil {
		known, refusal = t.o.Known(s.Topic)
	}
	t.mu.Lock()
	if err := t.awaitNameLocked(s.Topic); err != nil {
		t.mu.Unlock()
		return nil, err
	}
	if c := t.names.Get(s.Topic); c != nil {
		t.mu.Unlock()
		return c, t.WaitDurable(c)
	}
	if _, own := t.system[s.Topic]; !own && strings.HasPrefix(s.Topic, protocol.SystemTopicPrefix) {
		t.mu.Unlock()
		// Refuse to auto-create a topic whose name begins with rmq_sys_. It would count as a system topic, so
		// administrators could never delete it.
		return nil, protocol.SystemTopicConflict(s.Topic)
	}
	if t.o.Limit != nil && t.names.Len() >= t.o.Limit() {
		err := t.fullLocked()
		t.mu.Unlock()
		return nil, err
	}
	template := t.names.Get(s.Template)
	// The Java client 4.3.0 asks for the template AUTO_CREATE_TOPIC_KEY, where other clients ask for TBW102. Treat the
	// two names as the same, unless an operator has created a template named AUTO_CREATE_TOPIC_KEY.
	if s.Template == protocol.TopicOldDefault && (template == nil || !protocol.CanInherit(template.Perm)) {
		s.Template = protocol.TopicDefault
		template = t.names.Get(s.Template)
	}
	// Read autoCreateTopicEnable for each request, so that a change of this setting needs no restart. RocketMQ instead
	// implements the setting by removing the inherit permission from TBW102.
	switchedOff := s.Template == protocol.TopicDefault && !t.o.AutoCreate()
	if template == nil || !protocol.CanInherit(template.Perm) || switchedOff {
		t.mu.Unlock()
		t.missing.Failed(t.o.Logger, slog.LevelWarn, "topic does not exist and is not created", "topic", s.Topic,
			"template", s.Template, "templateExists", template != nil, "addr", s.Addr)
		return nil, nil
	}
	if refusal != nil {
		t.mu.Unlock()
		return nil, refusal
	}
	// The new topic gets the number of queues that the request asks for, but no more than the template has. It gets the
	// template's permission without the inherit bit.
	c := protocol.NewTopicConfig(s.Topic)
	c.WriteQueueNums = max(min(s.Queues, template.WriteQueueNums, protocol.MaxQueues), 0)
	c.ReadQueueNums = c.WriteQueueNums
	c.Perm = template.Perm &^ protocol.PermInherit
	c.TopicFilterType = template.TopicFilterType
	c.TopicSysFlag = s.SysFlag
	if known != nil {
		// The topic already exists on other brokers. Use their settings instead of the template's.
		c = known
	}
	if err := t.admitByUseLocked(c); err != nil {
		t.mu.Unlock()
		return nil, err
	}
	created := newConfig(c)
	created.AutoCreated = true
	n := t.putLocked(created)
	t.mu.Unlock()
	t.o.Logger.Info("topic created by its first message", "topic", s.Topic, "template", s.Template,
		"queues", c.WriteQueueNums, "addr", s.Addr)
	return created, t.settle(n, s.Topic)
}

// admitByUseLocked calls Options.Admit for a topic that a send creates. A refusal gets the code TOPIC_NOT_EXIST, so that
// the client tries the brokers that may have the topic. The send of a retry or a dead letter is never refused.
func (t *Table) admitByUseLocked(c *protocol.TopicConfig) error {
	if protocol.IsRetryTopic(c.TopicName) || protocol.IsDeadLetterTopic(c.TopicName) {
		return nil
	}
	err := t.o.Admit(c)
	if refusal, ok := errors.AsType[*protocol.Error](err); ok {
		t.missing.Failed(t.o.Logger, slog.LevelWarn, "topic does not exist and is not created", "topic", c.TopicName,
			"err", err)
		return &protocol.Error{Code: protocol.TopicNotExist, Remark: refusal.Remark}
	}
	return err
}

// fullLocked returns the error for a topic that cannot be auto-created because the broker has reached
// autoCreateTopicLimit. It also logs a warning.
func (t *Table) fullLocked() error {
	err := protocol.Errorf(protocol.TopicNotExist,
		"the topic does not exist and is not created, because the broker has %d topics: "+
			"delete unused ones, create it with an administration tool, or raise autoCreateTopicLimit", t.names.Len())
	t.full.Failed(t.o.Logger, slog.LevelWarn, "no more topics are created by use", "topics", t.names.Len(), "err", err)
	return err
}

// EnsureRetry returns the retry topic of a consumer group, and creates the topic if it is missing. It does not wait for
// the disk, so call WaitDurable before you store a message in the topic.
//
// As in RocketMQ, EnsureRetry also updates an existing retry topic. It sets the order flag to the given value, and adds
// queues until the topic has the given number.
//
// EnsureRetry creates nothing and returns nil if the group's name contains "/", which is not allowed in the name of a
// retry topic.
func (t *Table) EnsureRetry(group string, queues int32, order bool, sysFlag int32) *Config {
	return t.EnsureRetryIf(func(string) bool { return true }, group, queues, order, sysFlag)
}

// EnsureRetryIf is like EnsureRetry, but it creates a missing retry topic only if exists(group) is true. Otherwise it
// returns nil. Use it to avoid creating a retry topic for a consumer group that has just been deleted.
//
// The callback runs with the lock of the topic table held.
func (t *Table) EnsureRetryIf(
	exists func(group string) bool, group string, queues int32, order bool, sysFlag int32,
) *Config {
	name := protocol.RetryTopic(group)
	queues = min(queues, protocol.MaxQueues)
	fits := func(c *Config) bool {
		return c != nil && c.Order == order && c.ReadQueueNums >= queues && c.WriteQueueNums >= queues
	}
	if have := t.names.Get(name); fits(have) {
		return have // the usual case needs no lock
	}
	t.mu.Lock()
	have := t.names.Get(name)
	if fits(have) || (have == nil && (!exists(group) || nametable.CheckRetries(group) != nil)) {
		t.mu.Unlock()
		return have
	}
	c := protocol.NewTopicConfig(name)
	c.ReadQueueNums = queues
	c.WriteQueueNums = queues
	c.TopicSysFlag = sysFlag
	if have != nil {
		*c = have.TopicConfig
		// Add the missing queues, so that consumers find every retry. For example, if the group's settings ask for 4
		// retry queues, the broker may store a retry in queue 3. No consumer would read that retry if the topic had
		// only one queue.
		c.ReadQueueNums, c.WriteQueueNums = max(c.ReadQueueNums, queues), max(c.WriteQueueNums, queues)
	}
	c.Order = order
	created := newConfig(c)
	t.putLocked(created)
	t.mu.Unlock()
	if t.hooks.Changed != nil {
		t.hooks.Changed([]string{name})
	}
	return created
}

// Ensure returns the topic named c.TopicName, and creates the topic with the settings c if it is missing. It blocks
// until the topic is on disk, even if another goroutine creates it. After an error, the topic is not on disk.
func (t *Table) Ensure(c *protocol.TopicConfig) (*Config, error) {
	if have := t.names.Get(c.TopicName); have != nil {
		return have, t.WaitDurable(have)
	}
	t.mu.Lock()
	if err := t.awaitNameLocked(c.TopicName); err != nil {
		t.mu.Unlock()
		return nil, err
	}
	if have := t.names.Get(c.TopicName); have != nil {
		t.mu.Unlock()
		return have, t.WaitDurable(have)
	}
	created := newConfig(c.Clone())
	n := t.putLocked(created)
	t.mu.Unlock()
	t.o.Logger.Info("topic created", "topic", c.TopicName, "queues", c.WriteQueueNums)
	return created, t.settle(n, c.TopicName)
}

// EnsureDLQ returns the dead-letter topic of a consumer group, and creates the topic with one queue if it is missing.
// It blocks until the topic is on disk.
func (t *Table) EnsureDLQ(group string) (*Config, error) {
	if err := nametable.CheckRetries(group); err != nil {
		return nil, err
	}
	c := protocol.NewTopicConfig(protocol.DeadLetterTopic(group))
	c.ReadQueueNums, c.WriteQueueNums = 1, 1
	return t.Ensure(c)
}
