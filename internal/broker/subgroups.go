// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// Connects the broker with package subgroup.

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openSubgroups opens the table of the parts of consumer groups that have their own progress.
func (b *Broker) openSubgroups(_ context.Context, d *Deps) (err error) {
	b.subgroups, err = subgroup.Open(subgroup.Deps{
		Logger:      b.log,
		FS:          d.FS,
		Root:        b.cfg.Load().Store.Root,
		Format:      b.format,
		State:       b.state,
		Store:       b.store,
		GroupExists: b.groups.Exists,
		Refusal:     b.refusal,
	})
	return err
}

// checkGroups returns why the broker refuses new settings of consumer groups, or nil. Each request that creates or
// changes groups calls it before the change is decided. It may block.
func (b *Broker) checkGroups(list ...*group.Config) error {
	if err := b.groups.CheckRetryDelays(list...); err != nil {
		return err
	}
	for _, c := range list {
		if err := checkAttributeFormats(b.format, c); err != nil {
			return err
		}
	}
	return nil
}

// checkAttributeFormats returns an error if the settings of a group set an attribute that needs a higher data format
// than the broker may use. An older release would ignore the attribute, and deliver messages to the wrong consumers.
func checkAttributeFormats(format *dataformat.Gate, c *group.Config) error {
	if c == nil {
		return nil
	}
	for _, change := range slices.Sorted(maps.Keys(c.Attributes)) {
		if strings.HasPrefix(change, "-") {
			continue
		}
		key := group.AttributeKey(change)
		if err := format.Require(attr.Group[key].Format); err != nil {
			return protocol.Errorf(protocol.SystemError, "group %.255s cannot have the attribute %s yet: %v",
				c.GroupName, key, err)
		}
	}
	return nil
}
