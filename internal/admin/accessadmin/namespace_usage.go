// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Usage returns the sum of the usage at all broker groups. After an error, it lacks some of them. Java brokers and those of
// version 1.5 measure nothing, which sets Partial.
func Usage(ctx context.Context, a *admin.Conn, t admin.Target, h protocol.UsageHeader) (protocol.Usages, error) {
	brokers, unreadable := a.Readable(ctx, t)
	answers, err := admin.Each("ask for the usage of namespaces", brokers, func(b admin.Broker) (*protocol.Usages, error) {
		req := &remoting.Command{Code: protocol.GetNamespaceUsage, Header: header.Of(&h)}
		answer, err := admin.Fetch[protocol.Usages](ctx, a, b.Addr, req, "the usage of namespaces")
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return &protocol.Usages{Partial: true}, nil
		}
		return answer, err
	})
	sum := protocol.Usages{Namespaces: map[string]protocol.Usage{}, Topics: map[string]protocol.Usage{}}
	for _, answer := range answers {
		if answer == nil {
			continue
		}
		sum.Partial = sum.Partial || answer.Partial
		for name, u := range answer.Namespaces {
			sum.Namespaces[name] = sum.Namespaces[name].Plus(u)
		}
		for name, u := range answer.Topics {
			sum.Topics[name] = sum.Topics[name].Plus(u)
		}
	}
	return sum, cmp.Or(err, unreadable)
}

// MeasuredNamespace is a namespace with its stored bytes and its traffic.
type MeasuredNamespace struct {
	protocol.NamespaceUsage
	Usage  protocol.Usage  `json:"usage"`
	Topics []MeasuredTopic `json:"topics,omitempty"` // the largest first
}

// MeasuredTopic is a topic with its stored bytes and its traffic.
type MeasuredTopic struct {
	Name  string         `json:"name" doc:"name of the topic"`
	Usage protocol.Usage `json:"usage" doc:"stored bytes and traffic of the topic"`
}

// Full reports whether the namespace has reached its limit of stored bytes.
func (n MeasuredNamespace) Full() bool {
	return n.Limits.StoredBytes > 0 && n.Usage.StoredBytes >= n.Limits.StoredBytes
}

// MeasuredNamespaces is like Namespaces, and adds the usage. h.Topics needs h.Namespace. partial is Usages.Partial.
func MeasuredNamespaces(
	ctx context.Context, a *admin.Conn, t admin.Target, h protocol.UsageHeader,
) (list []MeasuredNamespace, partial bool, err error) {
	all, listErr := Namespaces(ctx, a, t, h.Namespace)
	list, partial, err = Measure(ctx, a, t, all, h)
	return list, partial, cmp.Or(err, listErr)
}

// Measure is like MeasuredNamespaces for namespaces that are already known.
func Measure(
	ctx context.Context, a *admin.Conn, t admin.Target, all []protocol.NamespaceUsage, h protocol.UsageHeader,
) (list []MeasuredNamespace, partial bool, err error) {
	if len(all) == 0 {
		return nil, false, nil
	}
	usages, err := Usage(ctx, a, t, h)
	var topics []MeasuredTopic
	for _, name := range slices.Sorted(maps.Keys(usages.Topics)) {
		topics = append(topics, MeasuredTopic{name, usages.Topics[name]})
	}
	slices.SortStableFunc(topics, func(a, b MeasuredTopic) int { return cmp.Compare(b.Usage.StoredBytes, a.Usage.StoredBytes) })
	for _, n := range all {
		n.Used.StoredBytes = usages.Namespaces[n.Name].StoredBytes
		list = append(list, MeasuredNamespace{n, usages.Namespaces[n.Name], topics})
	}
	return list, usages.Partial, err
}
