// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testproto

import (
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Order is a body of the type shop.Order, and OrderJSON is its content. A float64 cannot hold the id.
const (
	Order     = "\x08\x81\x80\x80\x80\x80\x80\x80\x10\x12\x03<b>\x22\x01\x01"
	OrderJSON = `{"order_id":"9007199254740993","note":"<b>","states":["PAID"]}`
)

// Shop describes the type shop.Order in protobuf's text format.
const Shop = `
file { name: "any.proto" package: "google.protobuf" syntax: "proto3"
  message_type { name: "Any"
    field { name: "type_url" number: 1 type: TYPE_STRING }
    field { name: "value" number: 2 type: TYPE_BYTES } } }
file { name: "shop.proto" package: "shop" syntax: "proto3" dependency: "any.proto"
  enum_type { name: "State" value { name: "NEW" number: 0 } value { name: "PAID" number: 1 } }
  message_type { name: "Order"
    field { name: "order_id" number: 1 type: TYPE_INT64 }
    field { name: "note" number: 2 type: TYPE_STRING }
    field { name: "extra" number: 3 type: TYPE_MESSAGE type_name: ".google.protobuf.Any" }
    field { name: "states" number: 4 label: LABEL_REPEATED type: TYPE_ENUM type_name: ".shop.State" } } }`

// DescriptorSet converts a descriptor set from the text format to the binary format, which protoc writes.
func DescriptorSet(t testing.TB, text string) []byte {
	t.Helper()
	var set descriptorpb.FileDescriptorSet
	if err := prototext.Unmarshal([]byte(text), &set); err != nil {
		t.Fatal(err)
	}
	data, err := proto.Marshal(&set)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
