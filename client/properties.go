// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// hasSeparator reports whether text contains the byte 0x01 or 0x02. These bytes separate the names and values of
// encoded properties.
func hasSeparator(text string) bool {
	return text != "" && (strings.IndexByte(text, '\x01') >= 0 || strings.IndexByte(text, '\x02') >= 0)
}

// checkProperties returns an error if m has an invalid key, tag, sharding key or property.
func checkProperties(m *Message) error {
	for _, key := range m.Keys {
		if key == "" || strings.IndexByte(key, ' ') >= 0 || hasSeparator(key) {
			return fmt.Errorf("key %.200q is empty or contains a space or the byte 0x01 or 0x02, which are separators", key)
		}
	}
	if hasSeparator(m.Tag) {
		return fmt.Errorf("tag %.200q contains the byte 0x01 or 0x02", m.Tag)
	}
	if strings.Contains(m.Tag, "||") || strings.TrimSpace(m.Tag) != m.Tag {
		return fmt.Errorf("tag %.200q contains \"||\" or starts or ends with white space: no filter could match it", m.Tag)
	}
	if hasSeparator(m.ShardingKey) {
		return fmt.Errorf("sharding key %.200q contains the byte 0x01 or 0x02", m.ShardingKey)
	}
	if len(m.Properties) == 0 {
		return nil // Even a range over an empty map takes time.
	}
	for name, value := range m.Properties {
		switch {
		case strings.TrimSpace(name) == "" || strings.TrimSpace(value) == "":
			return fmt.Errorf("property %.200q=%.200q: name and value must not be blank", name, value)
		case hasSeparator(name) || hasSeparator(value):
			return fmt.Errorf("property %.200q contains the byte 0x01 or 0x02", name)
		case message.IsReserved(name):
			return fmt.Errorf("property name %.200q is reserved: choose another name", name)
		}
	}
	return nil
}

// propertyBytes returns the approximate size of the encoded properties of m.
func propertyBytes(m *Message) int {
	// Allow a fixed size for the properties UNIQ_KEY and WAIT, and for the names KEYS, TAGS and __SHARDINGKEY.
	const reserved = 128
	n := reserved + len(m.Tag) + len(m.ShardingKey)
	for _, key := range m.Keys {
		n += len(key) + 1
	}
	if m.Resend {
		n += len(message.PropCluster) + len(protocol.ResendNewID) + 2
	}
	if len(m.Properties) > 0 {
		for name, value := range m.Properties {
			n += len(name) + len(value) + 2
		}
	}
	return n
}

// appendProperties appends the encoded properties of m to dst.
func appendProperties[ID string | []byte](dst []byte, m *Message, id ID) []byte {
	if len(m.Properties) > 0 {
		dst = message.AppendProperties(dst, m.Properties)
	}
	if len(m.Keys) > 0 {
		dst = message.AppendProperty(dst, message.PropKeys, strings.Join(m.Keys, message.KeySeparator))
	}
	if m.Tag != "" {
		dst = message.AppendProperty(dst, message.PropTags, m.Tag)
	}
	if m.ShardingKey != "" {
		dst = message.AppendProperty(dst, message.PropShardingKey, m.ShardingKey)
	}
	if name, value := m.Delivery.property(); name != "" {
		dst = message.AppendProperty(dst, name, value)
	}
	if m.Resend {
		dst = message.AppendProperty(dst, message.PropCluster, protocol.ResendNewID)
	}
	dst = append(append(append(dst, message.PropUniqueKey...), '\x01'), id...)
	dst = append(dst, '\x02')
	return message.AppendProperty(dst, message.PropWait, strconv.FormatBool(!m.NoWait))
}
