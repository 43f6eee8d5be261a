// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package datasettings

import (
	"maps"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// withOwnDefaults returns the settings of a master as this broker inherits them. A master without the mark
// config.DefaultsKey, such as a Java broker, has config.RocketMQValues although nobody has chosen them. A copy uses its
// own defaults in their place. Otherwise it would still remove unread messages long after it has taken over.
func (s *Settings[T]) withOwnDefaults(master map[string]string) map[string]string {
	master = maps.Clone(master)
	// Until the upgrade is finished, the master may run version 1.5, whose default is a deadline of 14 days.
	if key := "unreadReservedTime"; master[key] == "336" && s.d.Format.Finished() < dataformat.V11 {
		master[key] = s.defaults[key]
	}
	if master[config.DefaultsKey] == config.SafeDefaults {
		return master
	}
	delete(master, config.DefaultsKey)
	for _, kv := range config.RocketMQValues {
		if value, known := s.defaults[kv.Key]; known && master[kv.Key] == kv.Value {
			master[kv.Key] = value
		}
	}
	return master
}

// HasMark reports whether a broker has last run on a store with Goddard's defaults. It changes nothing.
func HasMark(fsys vfs.FS, root string) bool {
	var c content
	_, err := statefile.Peek(fsys, pathIn(root), func(b []byte) error {
		c = content{}
		return javajson.Unmarshal(b, &c)
	})
	return err == nil && c.Values[config.DefaultsKey] == config.SafeDefaults
}
