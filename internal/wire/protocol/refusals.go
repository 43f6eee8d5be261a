// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// HelpSuffix is the end of error messages that new users often see, as in RocketMQ (FAQUrl.suggestTodo).
const HelpSuffix = "\nSee https://rocketmq.apache.org/docs/bestPractice/06FAQ for further details."

// CheckBrokerName returns an error if a client expects another broker at this address. Its route is old: the address belonged to that broker before.
// The client would store messages where no consumer looks for them, or confuse the offsets of two brokers. Old clients send no name.
func CheckBrokerName(expected []byte, name string) *Error {
	if len(expected) == 0 || string(expected) == name {
		return nil
	}
	return Errorf(ServiceNotAvailable, "this is broker %s, not %.100s: the route of the client is old", name, expected)
}
