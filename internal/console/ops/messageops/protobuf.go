// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageops

import (
	"cmp"
	"context"
	"encoding/base64"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/text/bodyview"
)

const (
	MaxDescriptorSet = 1 << 20 // bytes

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

// WithDescriptorSet marks an operation that changes nothing, and uses POST only because a descriptor set is too large
// for a URL.
func WithDescriptorSet(o *api.Operation) *api.Operation {
	o.MaxBody = 2 * MaxDescriptorSet
	o.ReadOnly = true
	return o
}

func DecodeProtobuf(ctx context.Context, c *api.Call, in *protobufQuery) (*decodedBody, error) {
	set, err := base64.StdEncoding.DecodeString(in.Descriptors)
	if err != nil {
		return nil, apierror.Invalid("%s: %v", "descriptorSet", err)
	}
	if len(set) > MaxDescriptorSet {
		return nil, apierror.Invalid("The descriptor set has more than 1 MiB. Include fewer .proto files.")
	}
	m, err := MessageAt(ctx, c, in.Topic, in.Place)
	if err != nil {
		return nil, err
	}
	c.Did(activity.Read, in.Topic, 1)
	body, err := m.Content()
	if err != nil {
		return nil, err
	}
	if err := c.ReserveReads(ctx, memoryPerSetByte*len(set)+memoryPerBodyByte*min(len(body), maxShownText)); err != nil {
		return nil, err
	}
	schema, err := bodyview.ParseSchema(set)
	if err != nil {
		return nil, apierror.Invalid("%s", err)
	}
	result := &decodedBody{Types: schema.Types()}
	if in.Type == "" && len(result.Types) > 1 {
		return result, nil
	}
	decoder, err := schema.Decoder(in.Type)
	if err != nil {
		return nil, apierror.Invalid("%s", err)
	}
	decoded, err := decoder.Decode(body, maxShownText)
	if err != nil {
		return nil, apierror.Invalid("%s", err)
	}
	result.JSON = cmp.Or(bodyview.Indent(decoded.JSON, MaxIndented), string(decoded.JSON))
	if decoded.UnknownBytes > 0 {
		result.Warning = c.Say("Fields that this type does not define are not shown. Check the type, or use a newer descriptor set.")
	}
	if decoded.BadField != "" {
		bad := c.Say("Fields that cannot be decoded are shown as stored. The first is %s.", decoded.BadField)
		result.Warning = strings.TrimSpace(result.Warning + " " + bad)
	}
	return result, nil
}
