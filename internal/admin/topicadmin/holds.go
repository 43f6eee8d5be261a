// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Holds returns which groups keep the messages of a topic in the log, by broker name. Java brokers
// hold nothing. If some brokers failed, the result contains the responses of the others.
func Holds(ctx context.Context, a *admin.Conn, t admin.Target, topic string) (map[string]protocol.LogHolds, error) {
	masters, err := a.MastersOfTopic(ctx, t, topic)
	if err != nil {
		return nil, err
	}
	answers, err := admin.Each("ask which groups hold unread messages", masters, func(b admin.Broker) (*protocol.LogHolds, error) {
		req := &remoting.Command{Code: protocol.GetLogHolds, Header: header.Of(&protocol.TopicHeader{Topic: topic})}
		body, err := admin.Fetch[protocol.LogHolds](ctx, a, b.Addr, req, "the holds of topic "+topic)
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return nil, nil
		}
		return body, err
	})
	holds := map[string]protocol.LogHolds{}
	for i, answer := range answers {
		if answer != nil {
			holds[masters[i].Name] = *answer
		}
	}
	return holds, err
}
