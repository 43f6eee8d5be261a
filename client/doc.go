// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package client is the Go SDK: it sends and consumes messages through Goddard or any other server
// that speaks RocketMQ's remoting protocol.
//
// A topic is a stream of messages. A topic is divided into queues, which are spread over brokers. A message is
// identified by its queue and by its offset, which is its position in that queue. Name servers store the route of
// each topic: the list of its queues and of the brokers that have them. A broker group is a master and its slaves,
// which store copies of the same messages.
//
// There are five kinds of client:
//   - A [Producer] sends messages, also in transactions. It corresponds to RocketMQ's classes DefaultMQProducer and
//     TransactionMQProducer.
//   - A [Consumer] is a member of a consumer group. The members share the queues of their topics, and brokers store the
//     group's progress (its consumer offsets). If the handler fails, the message is delivered again later. An [Orderly]
//     consumer handles the messages of each queue in order. With [Broadcast], every member receives every message. This
//     type corresponds to RocketMQ's class DefaultMQPushConsumer.
//   - A [SimpleConsumer] is a member of a consumer group too, but owns no queues. The application asks for messages and
//     acknowledges each of them. RocketMQ has a consumer of the same name.
//   - A [Reader] reads the queues of one topic from any position, without joining a consumer group. It suits tools,
//     replays and pipelines. This type corresponds to RocketMQ's class DefaultLitePullConsumer.
//   - An [Admin] creates topics, finds messages and returns the lag of consumer groups. This type corresponds to
//     RocketMQ's class DefaultMQAdminExt.
//
// For example, this code sends a message:
//
//	p, err := client.NewProducer(client.NameServers("127.0.0.1:9876"))
//	...
//	result, err := p.Send(ctx, &client.Message{Topic: "orders", Body: []byte("hello")})
//
// Every client has its own connections and goroutines, which its Close method releases. The errors of this package
// contain an *[Error], which errors.As can extract.
//
// Package clienttest starts a cluster inside the tests of an application.
package client
