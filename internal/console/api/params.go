// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

type GroupName struct {
	Group string `json:"group" doc:"name of the consumer group"`
}

type ChartQuery struct {
	Range string `json:"range" enum:"1h|6h|24h|14d" doc:"length of the period that the charts cover, ending now; default: 1h"`
}

type TopicName struct {
	Topic string `json:"topic" doc:"name of the topic"`
}
