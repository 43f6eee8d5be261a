// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"time"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// ProducerGroup sets the name of the producer group, which should be shared by all producers of the
// same application. Default DEFAULT_PRODUCER (RocketMQ: producerGroup).
func ProducerGroup(group string) ProducerOption {
	return producerOption(func(c *producerConfig) { c.group = group })
}

// SendTimeout sets the timeout of a send with all its retries. An earlier deadline of the context
// takes precedence. Default 3 s (RocketMQ: sendMsgTimeout).
func SendTimeout(d time.Duration) ProducerOption {
	return producerOption(func(c *producerConfig) { c.sendTimeout = d })
}

// TryTimeout sets the timeout of an attempt, so that a broker that does not respond cannot use up the
// whole SendTimeout. It applies only if another broker has not been tried yet. Default 1 s; 0 means no
// separate timeout (RocketMQ: sendMsgMaxTimeoutPerRequest, default 0).
//
// If the broker stores the message after the timeout, the message exists twice, with the same ID.
func TryTimeout(d time.Duration) ProducerOption {
	return producerOption(func(c *producerConfig) { c.tryTimeout = d })
}

// SendRetries sets how many times a send is retried, at another broker if there is one, after a
// connection failure, a timeout, or a response that may differ at another broker, such as SYSTEM_BUSY.
// Default 2 (RocketMQ: retryTimesWhenSendFailed, retryTimesWhenSendAsyncFailed).
//
// If no broker of the topic can be reached, a send waits for one until SendTimeout has passed, unless n is 0.
func SendRetries(n int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.retries = n })
}

// RetryNotDurable enables retries at other brokers if a message is stored, but not as safely as the
// broker is configured to store it, see [ErrNotDurable]. They end when a second broker has stored it. The
// message then exists twice. Default: off
// (RocketMQ: retryAnotherBrokerWhenNotStoreOK).
func RetryNotDurable() ProducerOption {
	return producerOption(func(c *producerConfig) { c.retryNotDurable = true })
}

// SelectQueue sets the function that selects the queue of each message among the writable queues of
// its topic. If it returns the zero Queue, the next queue in turn is used. Otherwise the message is
// sent only once, to the selected queue. Default: the queue is selected by [Message].ShardingKey
// (RocketMQ: MessageQueueSelector).
func SelectQueue(f func(m *Message, queues []Queue) Queue) ProducerOption {
	return producerOption(func(c *producerConfig) { c.selectQueue = f })
}

// CompressOver sets the size from which message bodies are compressed, in bytes. A body that does
// not become smaller is sent uncompressed, and so are batches. Default 4096 (RocketMQ:
// compressMsgBodyOverHowmuch).
func CompressOver(bytes int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.compressOver = bytes })
}

// Compression is a format for message bodies.
type Compression int32

// Formats for CompressWith.
const (
	Zlib Compression = Compression(message.CompressionZlib) // all clients can read it
	LZ4  Compression = Compression(message.CompressionLZ4)  // fast; consumers need RocketMQ 5 or Goddard
	Zstd Compression = Compression(message.CompressionZstd) // small and fast; consumers need RocketMQ 5 or Goddard
)

// CompressWith sets the format of compressed message bodies, see [CompressOver]. Default [Zlib]
// (RocketMQ: compressType).
func CompressWith(c Compression) ProducerOption {
	return producerOption(func(p *producerConfig) { p.compression = c })
}

// TopicTemplate sets the topic whose settings are copied when a message is sent to a topic that
// does not exist. Brokers create topics this way only with autoCreateTopicEnable=true. "" disables
// it. Default TBW102 (RocketMQ: createTopicKey).
func TopicTemplate(topic string) ProducerOption {
	return producerOption(func(c *producerConfig) { c.template = topic })
}

// NewTopicQueues limits the number of queues per broker of a topic that is created by sending to
// it, see [TopicTemplate]. Default 4 (RocketMQ: defaultTopicQueueNums).
func NewTopicQueues(n int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.templateQueues = n })
}

// Linger enables automatic batching: Send and SendAsync wait up to d for other messages to the same
// topic, and send them in one request of at most maxBytes. This costs less CPU time per message and
// delays each by up to d. Delayed messages and transactions are sent at once. Default: off. Try 5 ms and
// 256 KiB (RocketMQ: autoBatch, batchMaxDelayMs, batchMaxBytes).
//
// If a broker refuses a batch as illegal or too large, its messages are sent in smaller batches, so that a bad message fails alone.
func Linger(d time.Duration, maxBytes int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.linger, c.lingerBytes = d, maxBytes })
}

// MaxInFlight limits the number of SendAsync calls without a result. Further calls block. Default
// 1024 (RocketMQ: backPressureForAsyncSendNum).
func MaxInFlight(n int) ProducerOption {
	return producerOption(func(c *producerConfig) { c.inFlight = n })
}
