// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bodyview

import (
	"bytes"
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
	m := d.message.New()
	read := proto.UnmarshalOptions{Resolver: d.types, RecursionLimit: maxDepth, AllowPartial: true}
	if err := read.Unmarshal(body, m.Interface()); err != nil {
		return Decoded{}, err
	}
	// RecursionLimit does not cover the content of google.protobuf.Any, but this walk does.
	found := survey{nameBytesLeft: nameBytes}
	if err := (protorange.Options{Resolver: d.types}).Range(m, found.visit, nil); err != nil {
		return Decoded{}, err
	}
	write := protojson.MarshalOptions{Resolver: d.types, UseProtoNames: true, AllowPartial: true}
	text, err := write.Marshal(m.Interface())
	if err != nil {
		return Decoded{}, err
	}
	var line bytes.Buffer
	err = json.Compact(&line, text) // protojson varies its spaces on purpose
	return Decoded{line.Bytes(), found.unknownBytes}, err
}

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
		return errors.New("its JSON would be too large")
	}
	return nil
}
