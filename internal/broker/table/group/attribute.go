// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// AttributeKey returns the key of the attribute that a change such as "+key" sets or removes.
func AttributeKey(change string) string { return strings.TrimLeft(change, "+-") }

// applyAttributes returns the attributes after changes: "+key" sets a value, "-key" removes the attribute. A key without a
// sign is set, too, as in a file.
func applyAttributes(before *Config, changes map[string]string) (map[string]string, error) {
	after := map[string]string{}
	if before != nil {
		maps.Copy(after, before.Attributes)
	}
	for _, change := range slices.Sorted(maps.Keys(changes)) {
		key := AttributeKey(change)
		if _, known := attr.Group[key]; !known {
			return nil, fmt.Errorf("%w%s", protocol.ErrUnsupportedKey, key)
		}
		if change == protocol.AttrPausedMembers && before != nil {
			// A tool has sent back the settings that it had read. Its list must not undo a later pause or resume.
			continue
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
		if attr.Group[key].Own { // releases accept any value for the others, so tools only warn: see attr.Table.Ineffective
			if err := attr.Group.Check(key, changes[change]); err != nil {
				return nil, err
			}
		}
		after[key] = changes[change]
	}
	if after[protocol.AttrOrderBy] == protocol.OrderByKey && after["lite.bind.topic"] != "" {
		return nil, fmt.Errorf("a lite group cannot have %s=key: each lite topic has its own order already", protocol.AttrOrderBy)
	}
	if after[protocol.AttrDeliverTo] == protocol.DeliverToAll && after["lite.bind.topic"] != "" {
		return nil, fmt.Errorf("a lite group cannot have %s=all: use one lite group for each receiver",
			protocol.AttrDeliverTo)
	}
	if (&Config{Attributes: after}).Prefetch() > 0 && after["lite.bind.topic"] != "" {
		return nil, fmt.Errorf("a lite group cannot have %s: limit the lite topics of a client with lite.sub.client.quota", protocol.AttrPrefetch)
	}
	return after, nil
}
