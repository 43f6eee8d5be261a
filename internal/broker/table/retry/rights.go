// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retry

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Separates implements auth.RetryTopics: pulls use a Filter.
func (o *Owners) Separates(name string) bool {
	t := o.Topics.Get(name)
	return t != nil && IsRecorded(t)
}

// Former implements auth.RetryTopics. POP consumers that have moved to another retry topic leave their old messages behind. Their record is gone
// then, so the result has all whom the name fits and whose topic exists.
func (o *Owners) Former(name string) []protocol.RetryOwner {
	if !o.Separates(name) {
		return nil
	}
	return slices.DeleteFunc(auth.PossibleOwners(name), func(owner protocol.RetryOwner) bool { return o.Topics.Get(owner.Topic) == nil })
}

// ClaimedOrigin returns the topic that a client means with the property RETRY_TOPIC of a message that it sends to a retry or dead-letter topic.
// Clients can leave out their namespace there.
func ClaimedOrigin(topics *topic.Table, sentTo, property string) string {
	if full := protocol.WrapNamespace(protocol.NamespaceOf(sentTo), property); topics.Get(full) != nil {
		return full
	}
	return property
}
