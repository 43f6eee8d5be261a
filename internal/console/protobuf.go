// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"cmp"
	"context"
	"encoding/base64"
	"strings"

	"github.com/goddard-mq/goddard/internal/text/bodyview"
)

const (
	maxDescriptorSet = 1 << 20 // bytes

	// Estimates of the memory that decoding needs for each byte of a descriptor set, and for each byte of a body.
	memoryPerSetByte  = 16
	memoryPerBodyByte = 100
)

type protobufQuery struct {
	messageQuery
	Descriptors string `json:"descriptorSet" need:"true" doc:"protobuf descriptor set with all imports, of at most 1 MiB, in base64; the server does not store it"`
	Type        string `json:"type" doc:"full name of the body's message type, such as shop.Order; if it is absent and the set has several types, the response only lists the types"`
}

type decodedBody struct {
	Types   []string `json:"types" doc:"full names of the message types in the descriptor set"`
	JSON    string   `json:"json,omitempty" doc:"the body as JSON; absent if no type was chosen"`
	Warning string   `json:"warning,omitempty" doc:"present if the body has fields that the type does not define, or that cannot be decoded"`
}

// withDescriptorSet marks an operation that changes nothing, and uses POST only because a descriptor set is too large
// for a URL.
func (o *operation) withDescriptorSet() *operation {
	o.maxBody = 2 * maxDescriptorSet
	o.readOnly = true
	return o
}

func decodeProtobuf(ctx context.Context, c *call, in *protobufQuery) (*decodedBody, error) {
	set, err := base64.StdEncoding.DecodeString(in.Descriptors)
	if err != nil {
		return nil, invalid("%s: %v", "descriptorSet", err)
	}
	if len(set) > maxDescriptorSet {
		return nil, invalid("The descriptor set has more than 1 MiB. Include fewer .proto files.")
	}
	m, err := c.messageAt(ctx, in.Topic, in.Place)
	if err != nil {
		return nil, err
	}
	body, err := m.Content()
	if err != nil {
		return nil, err
	}
	if err := c.reserveReads(ctx, memoryPerSetByte*len(set)+memoryPerBodyByte*min(len(body), maxShownText)); err != nil {
		return nil, err
	}
	schema, err := bodyview.ParseSchema(set)
	if err != nil {
		return nil, invalid("%s", err)
	}
	result := &decodedBody{Types: schema.Types()}
	if in.Type == "" && len(result.Types) > 1 {
		return result, nil
	}
	decoder, err := schema.Decoder(in.Type)
	if err != nil {
		return nil, invalid("%s", err)
	}
	decoded, err := decoder.Decode(body, maxShownText)
	if err != nil {
		return nil, invalid("%s", err)
	}
	result.JSON = cmp.Or(bodyview.Indent(decoded.JSON, maxIndented), string(decoded.JSON))
	if decoded.UnknownBytes > 0 {
		result.Warning = c.say("Fields that this type does not define are not shown. Check the type, or use a newer descriptor set.")
	}
	if decoded.BadField != "" {
		bad := c.say("Fields that cannot be decoded are shown as stored. The first is %s.", decoded.BadField)
		result.Warning = strings.TrimSpace(result.Warning + " " + bad)
	}
	return result, nil
}
