// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

// ReadGroup sets the consumer group under which [Reader.Commit] stores offsets. A Reader with the start position
// [Committed] begins at the offsets of this group. The Reader does not join the group. The default is TOOLS_CONSUMER, a
// group that exists on every broker.
func ReadGroup(group string) ReaderOption {
	return readerOption(func(c *readerConfig) { c.group = group })
}

// ReadFilter makes the Reader return only the messages that match f. By default, it returns all messages.
func ReadFilter(f Filter) ReaderOption {
	return readerOption(func(c *readerConfig) { c.filter = f })
}

// ReadQueues limits the Reader to the given queues. By default, it reads all queues of the topic, including queues
// that are created later.
func ReadQueues(queues ...Queue) ReaderOption {
	return readerOption(func(c *readerConfig) { c.queues = append(c.queues, queues...) })
}

// UntilEnd makes the Reader stop at the end of each queue. When all queues are read to their end, [Reader.Poll] returns
// io.EOF. The Reader looks up the end offsets when it is first used, for example in the first Poll or Seek, and not in
// [NewReader].
//
// RocketMQ's brokers add a message to its queue shortly after they have confirmed the send. So a Reader that starts
// immediately after a send may stop before that message. Goddard's brokers do not have this delay.
func UntilEnd() ReaderOption {
	return readerOption(func(c *readerConfig) { c.untilEnd = true })
}
