// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package api

type GroupName struct {
	Group string `json:"group" doc:"name of the consumer group"`
}

type TopicName struct {
	Topic string `json:"topic" doc:"name of the topic"`
}
