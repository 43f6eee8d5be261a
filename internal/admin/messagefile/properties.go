// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagefile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// properties returns all properties of a line. Exports of dead letters have id, tag and keys also among the properties. The fields count
// then, because people edit those.
func (f *fields) properties() map[string]string {
	all := map[string]string{}
	f.addObject(all, "system")
	f.addObject(all, "properties")
	for _, p := range [...]struct{ field, name string }{{"id", message.PropUniqueKey}, {"tag", message.PropTags}, {"shardingKey", message.PropShardingKey}} {
		if value := f.take(p.field); value != "" {
			all[p.name] = f.scalar(p.field, value)
		}
	}
	if value := f.take("keys"); value != "" {
		if keys := f.keys(value); !slices.Equal(keys, strings.Fields(all[message.PropKeys])) {
			all[message.PropKeys] = strings.Join(keys, message.KeySeparator)
		}
	}
	maps.Copy(all, message.ParseProperties(f.binary("propertiesBase64")))
	maps.DeleteFunc(all, func(_, value string) bool { return value == "" }) // RocketMQ has no empty properties

	size := 0
	for name, value := range all {
		if name == "" || strings.ContainsAny(name, "\x01\x02") || strings.Contains(value, "\x02") {
			f.fail(`property %.40q: a name cannot be empty or contain \u0001, and neither name nor value can contain \u0002`, name)
		}
		size += len(name) + len(value) + 2
	}
	if size > message.MaxProperties {
		f.fail("properties, tag and keys have %d bytes: the limit is %d", size, message.MaxProperties)
	}
	return all
}

// addObject adds the properties in a field to all.
func (f *fields) addObject(all map[string]string, field string) {
	text := f.take(field)
	if text == "" {
		return
	}
	values, err := object(text)
	if err != nil {
		f.fail("%s: %w", field, err)
	}
	for name, value := range values {
		all[name] = f.scalar(fmt.Sprintf("property %.40q", name), value)
	}
}

// keys reads a list of keys, or one string in which spaces separate them.
func (f *fields) keys(value string) []string {
	if value[0] != '[' {
		return strings.Fields(f.scalar("keys", value))
	}
	var keys []string
	for _, item := range gjson.Parse(value).Array() {
		key := strings.TrimSpace(f.scalar("a key", item.Raw))
		if strings.Contains(key, message.KeySeparator) {
			f.fail("the key %.40q contains a space, which separates keys in RocketMQ: replace the space", key)
		}
		if key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}
