// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package attr

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestDependsOnKeyPlaces(t *testing.T) {
	t.Parallel()
	type values = map[string]string
	for name, tt := range map[string]struct {
		config protocol.TopicConfig
		use    KeyUse
		want   KeyDependence
	}{
		"plain":         {},
		"ordered":       {config: protocol.TopicConfig{Order: true}, want: KeysOrdered},
		"listed":        {use: KeyUse{Listed: true}, want: KeysOrdered},
		"FIFO":          {config: protocol.TopicConfig{Attributes: values{"message.type": "FIFO"}}, want: KeysOrdered},
		"lite":          {config: protocol.TopicConfig{Attributes: values{"message.type": "LITE"}}, want: KeysOrdered},
		"compacted":     {config: protocol.TopicConfig{Attributes: values{"cleanup.policy": "COMPACTION"}}, want: KeysCompacted},
		"window by key": {config: protocol.TopicConfig{Attributes: values{"dedup.window": "1m", "dedup.by": "key"}}, want: KeysDedup},
		"window by id":  {config: protocol.TopicConfig{Attributes: values{"dedup.window": "1m"}}},
		"orderly group": {use: KeyUse{ReadInOrder: true}, want: KeysReadInOrder},
		"retry topic":   {config: protocol.TopicConfig{TopicName: "%RETRY%g", Order: true}},
	} {
		if got := DependsOnKeyPlaces(&tt.config, tt.use); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

func TestErrorsNameTheAttributeOnce(t *testing.T) {
	t.Parallel()
	all := maps.Clone(Topic)
	maps.Copy(all, Group)
	invalid := strings.Repeat("%", 1<<16)
	for key, kind := range all {
		own := kind.Check(invalid)
		if own == nil {
			continue
		}
		if begins := strings.HasPrefix(own.Error(), key); begins != kind.named {
			t.Errorf("%s has named=%v, and the error %.100q", key, kind.named, own)
		}
		err := all.Check(key, invalid)
		if explained := all.Explain(err, map[string]string{"+" + key: invalid}); !errors.Is(err, explained) {
			t.Errorf("%s is named again: %.200q", key, explained)
		}
	}
}
