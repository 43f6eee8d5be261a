// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestCreationByUseOfKnownTopic(t *testing.T) {
	t.Parallel()
	compacted := map[string]string{"cleanup.policy": "COMPACTION"}
	for name, row := range map[string]struct {
		holder     string
		attributes map[string]string
		use        attr.KeyUse
		refusal    string
		age        time.Duration
		byCommand  bool
	}{
		"plain":                         {holder: "other"},
		"auto-created long ago":         {holder: "other", age: 2 * spreadTime, refusal: "topic expand T"},
		"created by a command":          {holder: "other", byCommand: true, refusal: "topic expand T"},
		"created on a removed group":    {holder: "removed", byCommand: true},
		"with its own retention":        {holder: "other", attributes: map[string]string{"reserve.time": "240"}},
		"compacted":                     {holder: "other", attributes: compacted, refusal: "is compacted"},
		"FIFO":                          {holder: "other", attributes: map[string]string{"message.type": "FIFO"}, refusal: "is ordered"},
		"listed as ordered":             {holder: "other", use: attr.KeyUse{Listed: true}, refusal: "Send to other"},
		"compacted, and defined here":   {holder: "own", attributes: compacted},
		"compacted, on a removed group": {holder: "removed", attributes: compacted},
	} {
		defined := protocol.NewTopicConfig("T")
		defined.Attributes = row.attributes
		d := &metadata.Definition{Settings: metadata.TopicSettings(defined), Groups: []string{row.holder}}
		now := time.Now()
		if !row.byCommand {
			d.AutoCreated = now.Add(-row.age).UnixMilli()
		}
		got, err := settingsByUse("T", d, "own", map[string]string{"own": "C", "other": "C"}, row.use, now)
		if row.refusal != "" {
			if !protocol.HasCode(err, protocol.TopicNotExist) || !strings.Contains(err.Error(), row.refusal) {
				t.Errorf("%s: %v, want a refusal with %q", name, err, row.refusal)
			}
		} else if err != nil || (got == nil) != (row.attributes == nil) || got != nil && !maps.Equal(got.Attributes, row.attributes) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
