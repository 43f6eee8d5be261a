// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Attributes of topics.
const (
	attrQueueType     = "queue.type"
	attrCleanupPolicy = "cleanup.policy"
	attrMessageType   = "message.type"
	attrReserveTime   = "reserve.time"
)

// attrTrace is the attribute of a topic whose deliveries the broker records, see package poptrace. Goddard only.
const attrTrace = "trace"

// Changes of the attributes of a topic: "+key" sets a value, "-key" (without a value) removes the attribute.
type Changes map[string]string

// ParseChanges parses "+key=value,-key" (RocketMQ: AttributeParser.parseToMap).
func ParseChanges(text string) (Changes, error) {
	changes := Changes{}
	if text == "" {
		return changes, nil
	}
	for piece := range strings.SplitSeq(text, ",") {
		key, value, set := strings.Cut(piece, "=")
		switch {
		case set && (!strings.HasPrefix(key, "+") || value == ""):
			return nil, fmt.Errorf("add/alter attribute format is wrong: %s", key)
		case !set && !strings.HasPrefix(key, "-"):
			return nil, fmt.Errorf("delete attribute format is wrong: %s", key)
		}
		if _, twice := changes[key]; twice {
			return nil, fmt.Errorf("key duplication: %s", key)
		}
		changes[key] = value
	}
	return changes, nil
}

// apply returns the attributes after the changes. It does not modify before. The error names the first change that is not
// allowed. A new topic allows only "+key" (RocketMQ: AttributeUtil).
func (c Changes) apply(before map[string]string, create bool) (map[string]string, error) {
	after := maps.Clone(before)
	if after == nil {
		after = map[string]string{}
	}
	for _, change := range slices.Sorted(maps.Keys(c)) { // sorted: the same fault each time
		if len(change) < 2 {
			return nil, errors.New("kv string format wrong.")
		}
		sign, key := change[0], change[1:]
		_, known := before[key]
		switch {
		case c.has('+', key) && c.has('-', key):
			return nil, fmt.Errorf("key duplication: %s", key)
		case create && sign != '+':
			return nil, fmt.Errorf("only add attribute is supported while creating topic. key: %s", key)
		case sign != '+' && sign != '-':
			return nil, fmt.Errorf("wrong format key: %s", key)
		case sign == '-' && !known:
			return nil, fmt.Errorf("attempt to delete a nonexistent key: %s", key)
		}
		kind, ok := attr.Topic[key]
		switch {
		case !ok:
			return nil, fmt.Errorf("%w%s", protocol.ErrUnsupportedKey, key)
		case !create && kind.Fixed:
			return nil, fmt.Errorf("attempt to update an unchangeable attribute. key: %s", key)
		case sign == '-':
			delete(after, key)
			continue
		}
		if err := kind.Check(c[change]); err != nil && kind.Own {
			return nil, attr.Topic.Check(key, c[change])
		} else if err != nil {
			return nil, err // RocketMQ's text, to which tools add the name: see attr.Table.Explain
		}
		after[key] = attr.WithoutUnit(key, c[change])
	}
	return after, nil
}

func (c Changes) has(sign byte, key string) bool {
	_, ok := c[string(sign)+key]
	return ok
}

// setsMixed reports whether message.type becomes MIXED.
func (c Changes) setsMixed() bool { return c["+"+attrMessageType] == string(Mixed) }
