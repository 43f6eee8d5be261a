// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bodyview

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

const (
	maxDepth = 100 // of nested messages, lists and maps
	// maxGrowth limits the names in the JSON to this multiple of the largest allowed body.
	maxGrowth = 16
)

// Decoder converts the bodies of one protobuf message type to JSON.
type Decoder struct {
	types   *dynamicpb.Types
	message protoreflect.MessageType
}

// Decoded is a decoded body.
type Decoded struct {
	// JSON is one line in protobuf's JSON mapping, with the field names of the .proto file.
	JSON []byte
	// UnknownBytes is the size of the fields that the type does not define, and that JSON therefore lacks.
	UnknownBytes int
	// BadField is the full name of the first field that cannot be decoded, or "". JSON has such fields as they are stored.
	BadField string
}

// Decode converts a body of at most maxBytes.
func (d *Decoder) Decode(body []byte, maxBytes int) (Decoded, error) {
	if len(body) > maxBytes {
		return Decoded{}, fmt.Errorf("the body has %d bytes, and at most %d are decoded", len(body), maxBytes)
	}
	decoded, err := d.decode(body, maxGrowth*maxBytes)
	if err != nil {
		return Decoded{}, fmt.Errorf("the body cannot be decoded as %s: %w", d.message.Descriptor().FullName(), err)
	}
	return decoded, nil
}

func (d *Decoder) decode(body []byte, nameBytes int) (_ Decoded, err error) {
	// The library recognizes types such as google.protobuf.Timestamp by their names. It panics if the descriptor set
	// gives them other fields than the standard does.
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the descriptor set has an unusable type (%v)", cause)
		}
	}()
	c := conversion{types: d.types, found: survey{nameBytesLeft: nameBytes}}
	text, err := c.message(d.message.Descriptor(), body, 0)
	if err := cmp.Or(c.exceeded, err); err != nil {
		return Decoded{}, err
	}
	var line bytes.Buffer
	err = json.Compact(&line, text) // protojson varies its spaces on purpose
	return Decoded{line.Bytes(), c.unknownBytes, string(c.badField)}, err
}

// conversion is the state of decoding one body.
type conversion struct {
	types        *dynamicpb.Types
	found        survey
	exceeded     error // is the first exceeded limit, which ends the conversion
	unknownBytes int
	badField     protoreflect.FullName
}

func (c *conversion) unmarshal(kind protoreflect.MessageDescriptor, data []byte) (*dynamicpb.Message, error) {
	m := dynamicpb.NewMessage(kind)
	read := proto.UnmarshalOptions{Resolver: c.types, RecursionLimit: maxDepth, AllowPartial: true}
	return m, read.Unmarshal(data, m)
}

// whole converts a message to JSON, and fails if any of its fields is bad.
func (c *conversion) whole(kind protoreflect.MessageDescriptor, data []byte) ([]byte, error) {
	m, err := c.unmarshal(kind, data)
	if err := cmp.Or(c.exceeded, err); err != nil {
		return nil, err
	}
	// RecursionLimit does not cover the content of google.protobuf.Any, but this walk does.
	c.found.unknownBytes = 0
	c.exceeded = protorange.Options{Resolver: c.types}.Range(m, c.found.visit, nil)
	if c.exceeded != nil {
		return nil, c.exceeded
	}
	write := protojson.MarshalOptions{Resolver: c.types, UseProtoNames: true, AllowPartial: true}
	text, err := write.Marshal(m)
	if err == nil {
		c.unknownBytes += c.found.unknownBytes
	}
	return text, err
}

var errTooLarge = errors.New("its JSON would be too large")

// survey checks the limits of a message before it is converted, and counts its unknown fields.
type survey struct {
	nameBytesLeft int
	unknownBytes  int
}

func (s *survey) visit(path protopath.Values) error {
	if path.Len() > maxDepth {
		return fmt.Errorf("it has more than %d levels", maxDepth)
	}
	last := path.Index(-1)
	field := last.Step.FieldDescriptor()
	switch last.Step.Kind() {
	case protopath.UnknownAccessStep:
		s.unknownBytes += len(last.Value.Bytes())
	case protopath.FieldAccessStep:
		s.nameBytesLeft -= len(field.TextName())
	case protopath.ListIndexStep:
		field = path.Index(-2).Step.FieldDescriptor()
	case protopath.MapIndexStep:
		field = path.Index(-2).Step.FieldDescriptor().MapValue()
	}
	if number, ok := last.Value.Interface().(protoreflect.EnumNumber); ok {
		if value := field.Enum().Values().ByNumber(number); value != nil {
			s.nameBytesLeft -= len(value.Name())
		}
	}
	if s.nameBytesLeft < 0 {
		return errTooLarge
	}
	return nil
}
