// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// askForTopics returns the answers of brokers about one topic, or for "" about all. A confined user may not ask about all
// topics at once, so it asks about each of its own, unless it wants another namespace.
func askForTopics[T any](
	ctx context.Context, a *admin.Conn, action string, brokers []admin.Broker, namespace, topic string,
	ask func(b admin.Broker, topic string) ([]T, error),
) ([]T, error) {
	about := func(topic string) ([]T, error) {
		results, err := admin.Each(action, brokers, func(b admin.Broker) ([]T, error) { return ask(b, topic) })
		return slices.Concat(results...), err
	}
	found, err := about(topic)
	if err == nil || topic != "" {
		return found, err
	}
	refusal, confined := protocol.ConfinedRefusalOf(err)
	if !confined || (namespace != "" && namespace != refusal.Namespace) {
		return found, err
	}
	topics, err := topicadmin.Topics(ctx, a) // The user gets only its own.
	for _, topic := range topics {
		more, failure := about(topic)
		found = append(found, more...)
		if failure != nil && !errors.Is(failure, protocol.ErrNoRight) { // An entry may deny a single topic.
			return found, failure
		}
	}
	return found, err
}
