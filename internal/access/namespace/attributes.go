// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// namingAttributes are the attributes of a consumer group whose value is the name of a topic or of another group.
var namingAttributes = []string{"lite.bind.topic", protocol.AttrLaneOf}

// FullAttribute returns the value of a group's attribute. If the value is the name of a topic or group, it returns
// the full name. The key may begin with "+", as in a request that sets the attribute.
func FullAttribute(namespace, key, value string) string {
	if !slices.Contains(namingAttributes, strings.TrimPrefix(key, "+")) {
		return value
	}
	return Full(namespace, value)
}

// FullAttributes applies FullAttribute to all attributes of a group, in place.
func FullAttributes(namespace string, attributes map[string]string) {
	for key, value := range attributes {
		attributes[key] = FullAttribute(namespace, key, value)
	}
}
