// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"crypto/rand"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Identities tells a topic or a group from an earlier one of the same name. An object gets its id when a plan first asks for it.
type Identities struct {
	Topics *topic.Table
	Groups *group.Table
	Learnt *learnt.Table
}

// of returns an id for each object, or "" if the object does not exist here.
func (i Identities) of(objects []protocol.Object) (ids []string) {
	for _, o := range objects {
		key := learnt.Key{Kind: learnt.Identity, Topic: o.Topic, Group: o.Group}
		isTopic := o.Group == "" && i.Topics.Get(o.Topic) != nil
		isGroup := o.Topic == "" && i.Groups.Get(o.Group) != nil
		if _, known := i.Learnt.Get(key); !known && (isTopic || isGroup) {
			i.Learnt.Set(key, rand.Text()[:12])
		}
		id, _ := i.Learnt.Get(key)
		ids = append(ids, id)
	}
	return ids
}
