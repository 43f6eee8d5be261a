// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/proto"
)

// setStoreHost gives a message the address of the listener as its store host, if the connection has come through a
// listener. The message m may be nil.
func (c *connection) setStoreHost(m *pb.Message) {
	if c.storeHost == nil || m.GetSystemProperties() == nil {
		return
	}
	if host := c.storeHost(); host.IsValid() {
		m.SystemProperties.StoreHost = host.String()
	}
}

// withStoreHost returns a function that calls send, after it has applied setStoreHost to the message in a command.
func (c *connection) withStoreHost(send func(*pb.TelemetryCommand) error) func(*pb.TelemetryCommand) error {
	return func(command *pb.TelemetryCommand) error {
		hasMessage := command.GetRecoverOrphanedTransactionCommand() != nil || command.GetVerifyMessageCommand() != nil
		if hasMessage && c.storeHost != nil {
			command = proto.CloneOf(command) // the outbox counts the size of the original until it is sent
			c.setStoreHost(command.GetRecoverOrphanedTransactionCommand().GetMessage())
			c.setStoreHost(command.GetVerifyMessageCommand().GetMessage())
		}
		return send(command)
	}
}
