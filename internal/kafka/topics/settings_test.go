// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topics

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/attr"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// parse reads settings that are separated by spaces.
func parse(text string) (s settings, err error) {
	for pair := range strings.FieldsSeq(text) {
		name, value, _ := strings.Cut(pair, "=")
		err = errors.Join(err, s.set(name, &value))
	}
	return s, err
}

func TestSettingsKeepMessagesLongEnough(t *testing.T) {
	t.Parallel()
	const endless = "1073741824"
	for text, want := range map[string]struct{ policy, hours string }{
		"":                                 {hours: "168"},
		"cleanup.policy=":                  {hours: endless},
		"flush.messages=1 retention.ms=-1": {hours: endless},
		"retention.ms=0":                   {hours: "1"},
		"retention.ms=3600000":             {hours: "1"},
		"retention.ms=3600001":             {hours: "2"},
		"retention.ms=-1":                  {hours: endless},
		"retention.ms=9223372036854775807": {hours: endless},
		"retention.bytes=1 segment.ms=1 delete.retention.ms=1":  {hours: "168"},
		"cleanup.policy=compact retention.ms=-1":                {policy: "COMPACTION"},
		"cleanup.policy=compact delete.retention.ms=7200000":    {"COMPACTION", "2"},
		"cleanup.policy=compact min.compaction.lag.ms=0":        {"COMPACTION", "24"},
		"cleanup.policy=compact min.compaction.lag.ms=90000000": {"COMPACTION", "25"},
		"cleanup.policy=compact,delete retention.ms=7200000":    {hours: "2"},
		"cleanup.policy=delete,compact retention.ms=-1":         {hours: endless},
	} {
		s, err := parse(text)
		wanted := map[string]string{"cleanup.policy": want.policy, "reserve.time": want.hours}
		maps.DeleteFunc(wanted, func(_, value string) bool { return value == "" })
		if got := s.attributes(72, false); err != nil || !maps.Equal(got, wanted) {
			t.Errorf("%s: %v, %v; want %v", text, got, err, wanted)
		}
	}
}

func TestAlteredTimes(t *testing.T) {
	t.Parallel()
	deleted := func(name string) edit { return edit{Name: name, Op: kmsg.IncrementalAlterConfigOpDelete} }
	own, compacted := map[string]string{"reserve.time": "720"}, map[string]string{"cleanup.policy": "COMPACTION"}
	for name, c := range map[string]struct {
		attributes        map[string]string
		edits             []edit
		brokerHours, want int64
	}{
		"a copy by MirrorMaker":        {nil, []edit{deleted("flush.ms"), deleted("of.tomorrow"), {Name: retention, Value: new("2592000000")}}, 72, 720},
		"its source becomes compacted": {own, []edit{{Name: cleanupPolicy, Value: new("compact")}, deleted(retention)}, 72, protocol.EndlessRetention},
		"back to the default":          {own, []edit{deleted(retention)}, 72, 168},
		"the brokers keep longer":      {own, []edit{deleted(retention)}, 200, 0},
		"another setting":              {nil, []edit{{Name: "segment.ms", Value: new("1")}}, 72, 0},
		"a tiered topic":               {map[string]string{"tiered.local.time": "1"}, []edit{deleted(retention)}, 72, 0},
		"tombstones at a short broker": {compacted, []edit{deleted(tombstoneRetention)}, 2, 24},
		"tombstones at a usual broker": {compacted, []edit{deleted(tombstoneRetention)}, 72, 0},
	} {
		if got, _, err := alteredHours(c.attributes, c.edits, c.brokerHours); err != nil || got != c.want {
			t.Errorf("%s: got %d hours and %v, want %d", name, got, err, c.want)
		}
	}
}

func TestOnlyKafkasDefaultIsAssumed(t *testing.T) {
	t.Parallel()
	created := settings{}.attributes(72, true)
	chosen := settings{retention: defaultRetentionHours}.attributes(72, true)
	if !attr.IsAssumed(created) || attr.IsAssumed(chosen) {
		t.Fatalf("a new topic has %v, and with the same time as a setting %v", created, chosen)
	}
	for name, c := range map[string]struct {
		attributes map[string]string
		edit       edit
		want       bool
	}{
		"another setting":     {created, edit{Name: "segment.ms", Value: new("1")}, true},
		"another time":        {created, edit{Name: tombstoneRetention, Value: new("1")}, true},
		"the same time":       {created, edit{Name: retention, Value: new("604800000")}, false},
		"back to the default": {chosen, edit{Name: retention, Op: kmsg.IncrementalAlterConfigOpDelete}, true},
	} {
		hours, assumed, err := alteredHours(c.attributes, []edit{c.edit}, 72)
		if err != nil || hours != defaultRetentionHours || assumed != c.want {
			t.Errorf("%s: got %d hours, assumed %t, error %v", name, hours, assumed, err)
		}
	}
}

func TestRefusedSettings(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"retention.ms=-2", "retention.ms=soon", "delete.retention.ms=-1", "cleanup.policy=none",
		"message.timestamp.type=LogAppendTime", "flush.messages=all", "retention.hours=5",
	} {
		if _, err := parse(text); !errors.Is(err, kerr.InvalidConfig) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestOutageDoesNotWidenATopicThatGrows(t *testing.T) {
	t.Parallel()
	numbers := protocol.QueueNumbers(nil).With("a", 2).With("b", 2).With("c", 2)
	open := []master{{Broker: admin.Broker{Name: "a"}}, {Broker: admin.Broker{Name: "c"}}, {Broker: admin.Broker{Name: "d"}}}
	chosen := chooseMasters(t.Context(), nil, "T", numbers, 9, 3, open)
	if len(chosen) != 2 || chosen[0].Name != "a" || chosen[1].Name != "c" {
		t.Errorf("the new partitions go to %v", chosen)
	}
}

func TestPartitionsSpreadEvenly(t *testing.T) {
	t.Parallel()
	masters := []master{{Broker: admin.Broker{Name: "a"}}, {Broker: admin.Broker{Name: "b"}}, {Broker: admin.Broker{Name: "c"}}}
	var before protocol.QueueNumbers
	for _, partitions := range []int{1, 2, 7, 8, 100} {
		grown, err := grow("T", before, partitions, masters)
		a, b, c := grown.CountAt("a"), grown.CountAt("b"), grown.CountAt("c")
		if err != nil || len(grown) != partitions || !grown.Extends(before) || max(a, b, c)-min(a, b, c) > 1 {
			t.Fatalf("from %q to %d partitions: %q, %v", before, partitions, grown, err)
		}
		before = grown
	}
}
