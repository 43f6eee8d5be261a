// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

// This file applies admin.ChooseBroker to arguments and to --queue: the name of a broker group may be left out if the
// cluster has only one, and the error for a wrong name lists the right ones.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
)

// These are parts of the help of commands that want the name of a broker group.
const (
	QueueSyntax    = "NUMBER or, with several broker groups, BROKER:NUMBER"
	OptionalBroker = "BROKER may be left out if the cluster has only one broker group."
)

// Broker returns the argument [BROKER] of a command, or else the name of the only broker group. It does not check a
// given name, because controllers and single name servers can know further groups. See ExplainBroker.
func (f *ClusterFlags) Broker(ctx context.Context, args []string) (string, error) {
	if len(args) > 0 && args[0] != "" {
		return args[0], nil
	}
	names, err := f.brokerNames(ctx, f.Target)
	if err != nil {
		return "", f.Explain(err)
	}
	return ChooseBroker(f.Target.Cluster, "", names)
}

// ChooseBroker is like admin.ChooseBroker, but a missing name is a UsageError.
func ChooseBroker(cluster, name string, names []string) (string, error) {
	name, err := admin.ChooseBroker(admin.Target{Cluster: cluster, Broker: name}, names)
	if errors.Is(err, admin.ErrInvalid) {
		return "", AsUsage(err)
	}
	return name, err
}

// ExplainBroker is like Explain, for the failure of a command about one broker group. If the cluster has no group of
// that name, the result says so and lists the names.
func (f *ClusterFlags) ExplainBroker(ctx context.Context, name string, err error) error {
	return cmp.Or(f.checkBroker(ctx, name), f.Explain(err))
}

// checkBroker returns an error if a name is known to be wrong. If the name servers list no brokers, the command finds
// and reports the reason itself.
func (f *ClusterFlags) checkBroker(ctx context.Context, name string) error {
	names, _ := f.brokerNames(ctx, admin.Target{Cluster: f.Target.Cluster})
	if len(names) == 0 {
		return nil
	}
	_, err := ChooseBroker(f.Target.Cluster, name, names)
	return err
}

// brokerNames uses a connection without notices, because the command prints those of its own connection.
func (f *ClusterFlags) brokerNames(ctx context.Context, t admin.Target) ([]string, error) {
	quiet := f.Connection
	quiet.ErrOut = nil
	a, err := quiet.Admin(f.Timeout)
	if err != nil {
		return nil, err
	}
	defer func() { _ = a.Close() }()
	return a.BrokerNames(ctx, t)
}

// ParseQueue parses a value of --queue. The broker of the result is "" if the text is only a number.
func ParseQueue(topic, text string) (client.Queue, error) {
	i := strings.LastIndexByte(text, ':')
	n, err := strconv.ParseInt(text[i+1:], 10, 32)
	if err != nil || n < 0 || i == 0 {
		return client.Queue{}, Usagef("--queue %s: want NUMBER or BROKER:NUMBER, see 'goddard topic describe %s'", text, topic)
	}
	return client.Queue{Topic: topic, Broker: text[:max(i, 0)], ID: int(n)}, nil
}

// Queues returns the queues in the values of --queue, each with the name of its broker group. If a given name is wrong,
// it returns the queues together with an error that wraps admin.ErrUnknownName.
func (f *ClusterFlags) Queues(ctx context.Context, topic string, texts ...string) ([]client.Queue, error) {
	var queues []client.Queue
	for _, text := range texts {
		q, err := ParseQueue(topic, text)
		if err != nil {
			return nil, err
		}
		queues = append(queues, q)
	}
	var wrongName error
	chosen := map[string]string{} // It holds the name of the group for each name that was typed.
	for i, q := range queues {
		switch {
		case chosen[q.Broker] != "":
		case q.Broker == "":
			only, err := f.Broker(ctx, nil)
			if errors.Is(err, admin.ErrInvalid) {
				return nil, fmt.Errorf("--queue %s: %w, as in --queue BROKER:%d", texts[i], err, q.ID)
			} else if err != nil {
				return nil, err
			}
			chosen[""] = only
		default:
			if err := f.checkBroker(ctx, q.Broker); err != nil {
				wrongName = fmt.Errorf("--queue %s: %w", texts[i], err)
			}
			chosen[q.Broker] = q.Broker
		}
		queues[i].Broker = chosen[q.Broker]
	}
	return queues, wrongName
}
