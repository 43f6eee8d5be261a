// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// definedQueues returns the queues for writing that the cluster's metadata gives an ordered topic on some broker groups,
// in the format of an orderTopicConf. It returns "" for other topics.
//
// A name server that starts during an outage has never seen a registration of the groups that are down. With the
// metadata, its routes have the same queues as those of the other name servers.
func definedQueues(store *metadata.Store, topic string, groups []string) string {
	if len(groups) == 0 || !store.Shared() {
		return ""
	}
	var d metadata.Definition
	if e, exists := store.Get(metadata.Topics, topic); !exists || e.Decode(&d) != nil {
		return ""
	}
	queues := map[string]int32{}
	for _, group := range groups {
		settings := d.On(group)
		if settings == nil || isDrained(store, group) {
			continue
		}
		c, err := metadata.TopicConfig(topic, settings)
		if err == nil && attr.RouteKeepsQueues(c) && c.WriteQueueNums > 0 {
			queues[group] = c.WriteQueueNums
		}
	}
	return protocol.FormatOrderConf(queues)
}

// isDrained reports whether the shared settings close a broker group for sends.
func isDrained(store *metadata.Store, group string) bool {
	const key = "brokerPermission"
	e, exists := store.Get(metadata.Settings, group+"/"+key)
	if !exists {
		e, exists = store.Get(metadata.Settings, key)
	}
	var s metadata.Setting
	if !exists || e.Decode(&s) != nil {
		return false
	}
	perm, err := strconv.ParseInt(s.Value, 10, 32)
	return err == nil && !protocol.CanWrite(int32(perm))
}
