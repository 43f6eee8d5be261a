// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topic

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Attributes of topics.
const (
	attrQueueType     = "queue.type"
	attrCleanupPolicy = "cleanup.policy"
	attrMessageType   = "message.type"
	attrReserveTime   = "reserve.time"
	attrLiteExpiry    = "lite.topic.expiration"
)

// attributeKind describes the allowed values of an attribute.
type attributeKind struct {
	fallback   string
	values     []string           // allowed, in the order in which RocketMQ quotes them; nil: a number
	parse      func(string) error // instead of values, for a text that is no number
	low        int64              // smallest number allowed
	changeable bool               // after the topic was created
}

// attrTrace is the attribute of a topic whose deliveries the broker records, see package poptrace. Goddard only.
const attrTrace = "trace"

// attributes by key (RocketMQ: TopicAttributes).
var attributes = map[string]attributeKind{
	attrQueueType:     {fallback: string(SimpleQueue), values: []string{string(SimpleQueue), string(BatchQueue)}},
	attrCleanupPolicy: {fallback: string(Delete), values: []string{string(Delete), string(Compaction)}},
	attrMessageType: {
		fallback: string(Normal), changeable: true,
		values: []string{
			string(Unspecified), string(Mixed), string(Transaction), string(Priority),
			string(FIFO), string(Delay), string(Lite), string(Normal),
		},
	},
	attrReserveTime: {fallback: "-1", low: -1, changeable: true}, // hours; -1 and 0: the broker's fileReservedTime
	attrLiteExpiry:  {fallback: "-1", low: -1, changeable: true}, // minutes
	attrTrace:       {fallback: "false", changeable: true, values: []string{"true", "false"}},
	attrLocalTime:   {fallback: "-1", parse: checkLocalTime, changeable: true},

	protocol.AttrDedupWindow: {changeable: true, parse: func(text string) error { _, err := protocol.ParseDedupWindow(text); return err }},
	protocol.AttrDedupBy:     {changeable: true, values: []string{protocol.DedupByID, protocol.DedupByKey}},
}

// maxDigits is the length of the longest number.
const maxDigits = len("-9223372036854775808")

func (k attributeKind) check(value string) error {
	if k.parse != nil {
		return k.parse(value)
	}
	if k.values != nil {
		if !slices.Contains(k.values, value) {
			return fmt.Errorf("value is not in set: [%s]", strings.Join(k.values, ", "))
		}
		return nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || len(value) > maxDigits { // zeros before it would be kept, however many
		return fmt.Errorf("value is not a number: %.64q", value)
	}
	if n < k.low {
		return fmt.Errorf("value is not in range(%d, %d)", k.low, int64(math.MaxInt64))
	}
	return nil
}

// CheckAttributes returns an error for the first attribute that is unknown or has an invalid value. Unlike RocketMQ's texts, which
// the responses to its requests have, the error names the attribute.
func CheckAttributes(values map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		kind, known := attributes[key]
		if !known {
			return fmt.Errorf("unknown attribute %.100q: want %s", key, strings.Join(slices.Sorted(maps.Keys(attributes)), ", "))
		}
		if err := kind.check(values[key]); err != nil {
			return fmt.Errorf("attribute %s: %w", key, err)
		}
	}
	return nil
}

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
		kind, ok := attributes[key]
		switch {
		case !ok:
			return nil, fmt.Errorf("unsupported key: %s", key)
		case !create && !kind.changeable:
			return nil, fmt.Errorf("attempt to update an unchangeable attribute. key: %s", key)
		case sign == '-':
			delete(after, key)
			continue
		}
		if err := kind.check(c[change]); err != nil {
			return nil, err
		}
		after[key] = c[change]
	}
	return after, nil
}

func (c Changes) has(sign byte, key string) bool {
	_, ok := c[string(sign)+key]
	return ok
}

// setsMixed reports whether message.type becomes MIXED.
func (c Changes) setsMixed() bool { return c["+"+attrMessageType] == string(Mixed) }
