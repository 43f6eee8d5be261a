// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

// A file is often older than the cluster. So a key that it leaves out is no decision to give up what the key protects.

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// protection is a key or an attribute whose present value protects messages or their order.
type protection struct{ key, value string }

func attributesNamed(attributes map[string]string, names ...string) (list []protection) {
	for _, name := range names {
		if value := attributes[name]; value != "" {
			list = append(list, protection{name, value})
		}
	}
	return list
}

func topicProtections(c *topicConfig) (list []protection) {
	if c.Order {
		list = append(list, protection{"order", "true"})
	}
	var names []string
	if c.Attributes["message.type"] == "FIFO" {
		names = append(names, "message.type")
	}
	if protocol.DedupOf(c.Attributes).On() {
		names = append(names, protocol.AttrDedupWindow)
		if c.Attributes[protocol.AttrDedupBy] == protocol.DedupByKey {
			names = append(names, protocol.AttrDedupBy)
		}
	}
	list = append(list, attributesNamed(c.Attributes, names...)...)
	if attr.History(c.Attributes) > 0 {
		times := attributesNamed(c.Attributes, attr.ReserveTime, attr.LocalTime)
		list = append(list, slices.DeleteFunc(times, func(p protection) bool { return p.value == "-1" })...)
	}
	return list
}

func groupProtections(c *groupConfig) (list []protection) {
	if c.ConsumeMessageOrderly {
		list = append(list, protection{"orderly", "true"})
	}
	if c.Attributes[protocol.AttrOrderBy] == protocol.OrderByKey {
		list = append(list, attributesNamed(c.Attributes, protocol.AttrOrderBy)...)
	}
	if c.DeliversToAll() {
		list = append(list, attributesNamed(c.Attributes, protocol.AttrDeliverTo)...)
	}
	return list
}

// dropped returns Change.Objection for an entry that replaces old.
func (k *kind[C]) dropped(old *C, e *entry[C]) string {
	var missing []string
	for _, p := range k.protections(old) {
		if slices.Contains(k.protections(e.config), p) { // A default keeps it.
			continue
		}
		if _, isAttribute := (*k.attributes(e.config))[p.key]; !isAttribute && !slices.Contains(e.keys, p.key) {
			missing = append(missing, p.key+": "+p.value)
		}
	}
	return leftOut(missing)
}

// leftOut returns Change.Objection for some keys with their present values.
func leftOut(missing []string) string {
	if len(missing) == 0 {
		return ""
	}
	return "would lose what the file leaves out (" + strings.Join(missing, ", ") + ")"
}
