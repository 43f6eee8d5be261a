// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bodyview

// The protobuf library refuses a whole message if one field is bad. This file converts such a message field by field.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxSplitDepth limits the levels that are split into their fields, because each level decodes its bytes again.
const maxSplitDepth = 8

// message converts a message to JSON. It fails if the message cannot be split into fields.
func (c *conversion) message(kind protoreflect.MessageDescriptor, data []byte, depth int) ([]byte, error) {
	text, err := c.whole(kind, data)
	if err == nil || c.exceeded != nil || depth >= maxSplitDepth {
		return text, err
	}
	if kind.FullName().Parent() == "google.protobuf" {
		return c.wellKnown(kind, data, depth, err)
	}
	fields, err := splitFields(data)
	if err != nil {
		return nil, err
	}
	var members [][]byte
	for _, number := range slices.Sorted(maps.Keys(fields)) {
		text, err := c.whole(kind, fields[number])
		if err == nil {
			members = append(members, inside(text))
			continue
		}
		field := kind.Fields().ByNumber(number)
		if field == nil {
			extension, err := c.types.FindExtensionByNumber(kind.FullName(), number)
			if err != nil {
				return nil, fmt.Errorf("field %d is invalid", number)
			}
			field = extension.TypeDescriptor()
		}
		c.found.nameBytesLeft -= len(field.TextName())
		if c.found.nameBytesLeft < 0 {
			c.exceeded = errTooLarge
		}
		if c.exceeded != nil {
			return nil, c.exceeded
		}
		members = append(members, member(field.TextName(), c.field(field, fields[number], depth)))
	}
	return enclose('{', members, '}'), nil
}

// field converts the encoded occurrences of a field, of which at least one is bad.
func (c *conversion) field(field protoreflect.FieldDescriptor, encoded []byte, depth int) []byte {
	parts := contents(encoded)
	if field.Cardinality() != protoreflect.Repeated {
		return c.value(field, bytes.Join(parts, nil), depth)
	}
	for i, part := range parts {
		if field.IsMap() {
			parts[i] = c.entry(field, part, depth)
		} else {
			parts[i] = c.value(field, part, depth)
		}
	}
	if field.IsMap() {
		return enclose('{', parts, '}')
	}
	return enclose('[', parts, ']')
}

// value converts one value of a field. A value that cannot be decoded becomes {"@bytes":BASE64}.
func (c *conversion) value(field protoreflect.FieldDescriptor, data []byte, depth int) []byte {
	if field.Kind() == protoreflect.StringKind && utf8.Valid(data) {
		return quote(string(data))
	}
	if kind := field.Message(); kind != nil {
		text, err := c.message(kind, data, depth+1)
		if c.badField == kind.FullName() { // the field is easier to find than its well-known type
			c.badField = field.FullName()
		}
		if err == nil {
			return text
		}
	}
	c.badField = cmp.Or(c.badField, field.FullName())
	return fmt.Appendf(nil, `{"@bytes":%s}`, quote(data))
}

// entry converts an entry of a map to a member of an object.
func (c *conversion) entry(field protoreflect.FieldDescriptor, data []byte, depth int) []byte {
	alone := protowire.AppendBytes(protowire.AppendTag(nil, field.Number(), protowire.BytesType), data)
	if text, err := c.whole(field.ContainingMessage(), alone); err == nil {
		_, object, _ := bytes.Cut(inside(text), []byte(":"))
		return inside(object)
	}
	fields, malformed := splitFields(data)
	key, err := c.unmarshal(field.Message(), fields[field.MapKey().Number()])
	if malformed != nil || err != nil {
		c.badField = cmp.Or(c.badField, field.FullName())
		return member("@bytes", quote(data))
	}
	value := c.field(field.MapValue(), fields[field.MapValue().Number()], depth)
	return member(key.Get(field.MapKey()).String(), value)
}

// wellKnown converts a bad message of a type with a JSON form of its own. It returns cause if it has no other form.
func (c *conversion) wellKnown(
	kind protoreflect.MessageDescriptor, data []byte, depth int, cause error,
) ([]byte, error) {
	m, err := c.unmarshal(kind, data)
	if err != nil {
		return nil, err
	}
	get := func(number protowire.Number) protoreflect.Value { return m.Get(kind.Fields().ByNumber(number)) }
	switch kind.Name() {
	case "Timestamp", "Duration":
		c.badField = cmp.Or(c.badField, kind.FullName())
		return fmt.Appendf(nil, `{"seconds":"%d","nanos":%d}`, get(1).Int(), get(2).Int()), nil
	case "Any":
		url, content := get(1).String(), get(2).Bytes()
		if inner, err := c.types.FindMessageByURL(url); err == nil {
			if text, err := c.message(inner.Descriptor(), content, depth+1); err == nil && text[0] == '{' {
				return enclose('{', [][]byte{member("@type", quote(url)), inside(text)}, '}'), nil
			}
		}
		c.badField = cmp.Or(c.badField, kind.FullName())
		return fmt.Appendf(nil, `{"@type":%s,"@bytes":%s}`, quote(url), quote(content)), nil
	}
	return nil, cause
}

// splitFields returns the occurrences of each field of a message, with their tags.
func splitFields(data []byte) (map[protowire.Number][]byte, error) {
	fields := map[protowire.Number][]byte{}
	for len(data) > 0 {
		number, _, size := protowire.ConsumeField(data)
		if size < 0 {
			return nil, protowire.ParseError(size)
		}
		fields[number] = append(fields[number], data[:size]...)
		data = data[size:]
	}
	return fields, nil
}

// contents removes the tags and lengths from the occurrences that splitFields has returned for a field.
func contents(encoded []byte) (parts [][]byte) {
	for len(encoded) > 0 {
		number, wireType, start := protowire.ConsumeTag(encoded)
		end := start + protowire.ConsumeFieldValue(number, wireType, encoded[start:])
		part := encoded[start:end]
		switch wireType {
		case protowire.BytesType:
			part, _ = protowire.ConsumeBytes(part)
		case protowire.StartGroupType:
			part, _ = protowire.ConsumeGroup(number, part)
		}
		parts = append(parts, part)
		encoded = encoded[end:]
	}
	return parts
}

// quote returns a JSON string. Bytes are written in base64.
func quote[T string | []byte](value T) []byte {
	text, _ := json.Marshal(value) // these types cannot fail
	return text
}

func member(name string, value []byte) []byte { return slices.Concat(quote(name), []byte(":"), value) }

// inside returns a JSON object without its braces.
func inside(object []byte) []byte {
	object = bytes.TrimSpace(object)
	return object[1 : len(object)-1]
}

// enclose joins the parts that are not empty to an object or an array.
func enclose(first byte, parts [][]byte, last byte) []byte {
	parts = slices.DeleteFunc(parts, func(part []byte) bool { return len(part) == 0 })
	return slices.Concat([]byte{first}, bytes.Join(parts, []byte(",")), []byte{last})
}
