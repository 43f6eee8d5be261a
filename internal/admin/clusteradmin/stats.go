// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Counter is a counter of brokers over time (RocketMQ: BrokerStatsManager).
type Counter string

// The counters. Their keys are a topic, and a topic and a group as "topic@group".
const (
	CounterTopicIn  Counter = "TOPIC_PUT_NUMS"
	CounterGroupOut Counter = "GROUP_GET_NUMS"
	// CounterGroupFailed counts the messages that were copied for a retry or as a dead letter.
	CounterGroupFailed Counter = "SNDBCK_PUT_NUMS"
)

// Traffic is the sum of a counter over brokers.
type Traffic struct {
	Rate float64 // per second, in the last minute
	Day  int64   // in the last 24 hours; shorter if the broker has not run so long
}

// ReadTraffic returns a counter, summed over the brokers of a topic. Brokers without it count as 0.
func ReadTraffic(ctx context.Context, a *admin.Conn, topic string, counter Counter, key string) (Traffic, error) {
	brokers, err := a.MastersOfTopic(ctx, admin.Target{}, topic)
	if err != nil {
		return Traffic{}, err
	}
	results, err := admin.Each("ask for the traffic of topic "+topic, brokers, func(b admin.Broker) (*protocol.BrokerStatsData, error) {
		req := &remoting.Command{
			Code: protocol.ViewBrokerStatsData, Header: header.Of(&protocol.BrokerStatsHeader{StatsName: string(counter), StatsKey: key}),
		}
		body, err := admin.Fetch[protocol.BrokerStatsData](ctx, a, b.Addr, req, "the traffic")
		if admin.IsCode(err, protocol.SystemError) {
			return nil, nil // the broker has not counted anything
		}
		return body, err
	})
	var sum Traffic
	for _, r := range results {
		if r == nil {
			continue
		}
		sum.Rate += r.StatsMinute.Tps
		// The longer windows are empty until they have two samples.
		for _, s := range []protocol.BrokerStatsItem{r.StatsDay, r.StatsHour, r.StatsMinute} {
			if s.Sum != 0 {
				sum.Day += s.Sum
				break
			}
		}
	}
	return sum, err
}
