// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CheckQueueLimit returns an error if an expansion as a whole would exceed the queue limit of the topic's namespace.
// The brokers enforce the limit, but would stop the expansion half done. A broker that reports no limits is skipped.
func CheckQueueLimit(ctx context.Context, a *admin.Conn, topic string, changes []topicadmin.QueueChange) error {
	name := namespace.OfName(topic)
	if name == "" || protocol.IsRetryTopic(topic) || protocol.IsDeadLetterTopic(topic) ||
		topic == namespace.Full(name, protocol.TopicTrace) {
		return nil
	}
	for i, c := range changes {
		h := header.Of(&protocol.ListNamespacesHeader{Namespace: name})
		req := &remoting.Command{Code: protocol.ListNamespaces, Header: h}
		list, err := userrequest.Ask[protocol.NamespaceList](ctx, a, c.Broker, req, nil)
		if err != nil || len(list.Namespaces) != 1 {
			continue
		}
		if list.Shared {
			return checkRoom(ctx, a, list.Namespaces[0], topic, changes)
		}
		if err := checkRoom(ctx, a, list.Namespaces[0], topic, changes[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// checkRoom returns an error if a namespace has no room for the queues that changes add.
func checkRoom(
	ctx context.Context, a *admin.Conn, n protocol.NamespaceUsage, topic string, changes []topicadmin.QueueChange,
) error {
	if n.Limits.Queues == 0 {
		return nil
	}
	after := n.Used.Queues
	for _, c := range changes {
		// The plan leaves out the queues of an interrupted expansion, but the usage includes them.
		present := c.From
		if now, err := topicadmin.TopicConfigAt(ctx, a, c.Broker.Addr, topic); err == nil {
			present = max(now.ReadQueueNums, now.WriteQueueNums)
		}
		after += int64(max(c.To-present, 0))
	}
	if after <= max(n.Used.Queues, n.Limits.Queues) {
		return nil
	}
	return admin.Invalid("topic %s exceeds a limit of its namespace: there would be %d queues, and the limit is %d. "+
		"Use fewer queues, or ask an administrator to run 'goddard namespace limit %s'",
		topic, after, n.Limits.Queues, n.Name)
}
