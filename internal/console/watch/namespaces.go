// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import (
	"maps"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Within returns a copy of the snapshot that lists only the given topics, and the groups of a namespace.
func (s *Snapshot) Within(name string, topics []string) *Snapshot {
	own := *s
	own.Topics = topics
	own.Groups = KeysWithin(name, s.Groups)
	own.DeadLetters = KeysWithin(name, s.DeadLetters)
	return &own
}

// KeysWithin returns those entries of a table whose keys are names in a namespace.
func KeysWithin[V any](name string, table map[string]V) map[string]V {
	own := map[string]V{}
	for key, value := range table {
		if namespace.Contains(name, key) {
			own[key] = value
		}
	}
	return own
}

// Namespaces returns the sorted namespaces that have topics. The result includes the selected namespace, so that the
// user sees a selection whose last topic has been deleted.
func (s *Snapshot) Namespaces(selected string) []string {
	found := map[string]bool{selected: true}
	for _, topic := range s.Topics {
		if !protocol.IsRetryTopic(topic) { // such a name can be ambiguous, see namespace.OfName
			found[namespace.OfName(topic)] = true
		}
	}
	maps.DeleteFunc(found, func(name string, _ bool) bool { return namespace.Check(name) != nil })
	return slices.Sorted(maps.Keys(found))
}
