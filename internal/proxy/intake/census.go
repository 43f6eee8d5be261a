// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package intake

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Limits of one request. They leave room for 1024 messages with all their properties; handlers check the exact limits.
const (
	maxStructs = 16_384
	maxValues  = 500_000
	maxDepth   = 16
)

// ErrEntries is returned for a request with too many parts.
var ErrEntries = fmt.Errorf("the request has more than %d entries or %d values: divide it into several calls", maxStructs, maxValues)

// census counts what decoding a request would build.
type census struct{ structs, values int }

// overhead estimates how many more bytes the decoded request has than the encoded one.
func (c *census) overhead() int { return 256*c.structs + 64*c.values }

// count adds an encoded protobuf message of a type. It does not allocate.
func (c *census) count(encoded []byte, of protoreflect.MessageDescriptor, depth int) error {
	fields := of.Fields()
	for c.structs++; len(encoded) > 0; c.values++ {
		number, kind, tagSize := protowire.ConsumeTag(encoded)
		switch {
		case c.exceeded():
			return ErrEntries
		case tagSize < 0:
			return malformed(protowire.ParseError(tagSize))
		case kind == protowire.StartGroupType || depth > maxDepth:
			return malformed(errors.New("it has a protobuf group, or is nested too deeply"))
		}
		value := encoded[tagSize:]
		size := protowire.ConsumeFieldValue(number, kind, value)
		if size < 0 {
			return malformed(protowire.ParseError(size))
		}
		if encoded = value[size:]; kind != protowire.BytesType {
			continue
		}
		value, _ = protowire.ConsumeBytes(value)
		switch field := fields.ByNumber(number); {
		case field == nil, field.Kind() == protoreflect.StringKind, field.Kind() == protoreflect.BytesKind:
		case field.IsMap() && field.MapValue().Message() == nil:
		case field.Message() == nil: // packed numbers, each of at least one byte
			c.values += len(value)
		default:
			if err := c.count(value, field.Message(), depth+1); err != nil {
				return err
			}
		}
	}
	if c.exceeded() {
		return ErrEntries
	}
	return nil
}

func (c *census) exceeded() bool { return c.structs > maxStructs || c.values > maxValues }
