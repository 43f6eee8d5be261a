// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// attributeKeys are the allowed attributes of a group (RocketMQ: SubscriptionGroupAttributes, of 5.5, and Goddard's own).
// Packages lite and pop use them.
var attributeKeys = []string{"lite.bind.topic", "lite.sub.wildcard", "lite.sub.client.quota", "lite.sub.model", "lite.sub.reset.offset.exclusive", "lite.sub.reset.offset.unsubscribe", "priority.factor", protocol.AttrOrderBy}

// applyAttributes returns the attributes after changes: "+key" sets a value, "-key" removes the attribute. A key without a
// sign is set, too, as in a file.
func applyAttributes(before *Config, changes map[string]string) (map[string]string, error) {
	after := map[string]string{}
	if before != nil {
		maps.Copy(after, before.Attributes)
	}
	for _, change := range slices.Sorted(maps.Keys(changes)) {
		key := strings.TrimLeft(change, "+-")
		if !slices.Contains(attributeKeys, key) {
			return nil, fmt.Errorf("unsupported key: %s", key)
		}
		if _, known := after[key]; strings.HasPrefix(change, "-") {
			switch {
			case before == nil:
				return nil, fmt.Errorf("only add attribute is supported while creating topic. key: %s", key)
			case !known:
				return nil, fmt.Errorf("attempt to delete a nonexistent key: %s", key)
			}
			delete(after, key)
			continue
		}
		after[key] = changes[change]
	}
	switch order, set := after[protocol.AttrOrderBy]; {
	case set && order != protocol.OrderByQueue && order != protocol.OrderByKey:
		return nil, fmt.Errorf("%s is %.40q: want queue or key", protocol.AttrOrderBy, order)
	case order == protocol.OrderByKey && after["lite.bind.topic"] != "":
		return nil, fmt.Errorf("a lite group cannot have %s=key: each lite topic has its own order already", protocol.AttrOrderBy)
	}
	return after, nil
}
