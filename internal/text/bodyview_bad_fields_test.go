// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package text_test

import (
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/goddard-mq/goddard/internal/testcluster/testproto"
)

const events = testproto.Shop + `
file { name: "time.proto" package: "google.protobuf" syntax: "proto3"
  message_type { name: "Timestamp"
    field { name: "seconds" number: 1 type: TYPE_INT64 }
    field { name: "nanos" number: 2 type: TYPE_INT32 } } }
file { name: "event.proto" syntax: "proto3" dependency: ["time.proto", "any.proto"]
  message_type { name: "Event"
    field { name: "id" number: 1 type: TYPE_INT32 }
    field { name: "at" number: 2 label: LABEL_REPEATED type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
    field { name: "extra" number: 3 type: TYPE_MESSAGE type_name: ".google.protobuf.Any" }
    field { name: "notes" number: 4 label: LABEL_REPEATED type: TYPE_MESSAGE type_name: ".Event.NotesEntry" }
    field { name: "cause" number: 5 type: TYPE_MESSAGE type_name: ".Event" }
    nested_type { name: "NotesEntry" options { map_entry: true }
      field { name: "key" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
      field { name: "value" number: 2 label: LABEL_OPTIONAL type: TYPE_STRING } } } }`

func TestBadFieldHidesNoOther(t *testing.T) {
	t.Parallel()
	field := func(number protowire.Number, content string) string {
		return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content))
	}
	set := testproto.DescriptorSet(t, events)
	for _, row := range []struct{ bad, body, want string }{
		{
			"Event.at", field(2, "") + field(2, string(protowire.AppendVarint([]byte{8}, 1700000000000))),
			`"at":["1970-01-01T00:00:00Z",{"seconds":"1700000000000","nanos":0}]`,
		},
		{"Event.extra", field(3, field(1, "/Other")+field(2, "abc")), `"extra":{"@type":"/Other","@bytes":"YWJj"}`},
		{
			"shop.Order.note", field(3, field(1, "/shop.Order")+field(2, "\x08\x01"+field(2, "\xff"))),
			`"extra":{"@type":"/shop.Order","order_id":"1","note":{"@bytes":"/w=="}}`,
		},
		{
			"Event.NotesEntry.value", field(4, field(1, "a")) + field(4, field(1, "b")+field(2, "\xff")),
			`"notes":{"a":"","b":{"@bytes":"/w=="}}`,
		},
		{"Event.cause", field(5, "\xff"), `"cause":{"@bytes":"/w=="}`},
	} {
		got, err := decode(set, "Event", "\x08\x03"+row.body+"\x78\x01")
		if err != nil || string(got.JSON) != `{"id":3,`+row.want+"}" || got.BadField != row.bad || got.UnknownBytes != 2 {
			t.Errorf("%s: got %s, bad field %s, %d unknown, %v", row.bad, got.JSON, got.BadField, got.UnknownBytes, err)
		}
	}
}
