// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"reflect"
	"strings"
	"testing"
)

func FuzzPatternChangesNoResult(f *testing.F) {
	texts := []string{
		"", "a=1", "TAGS=A;", "TAGS=B", "TAGS=;", "TAGS;", "TAGSX=A;", "TAGS=A=B;", "TAGS=A;;", "TAGS=A;TAGS=B;",
		"TAGS=C;TAGS=B;", "UNIQ_KEY=1;a=1;WAIT=false;DELAY=3;", "UNIQ_KEY=2;a=2;WAIT=true;DELAY=3;",
		"a=1;UNIQ_KEY=2;WAIT=true;DELAY=3;", strings.Repeat("a=1;", 20) + "TIMER_DELIVER_MS=5",
	}
	encode := strings.NewReplacer("=", "\x01", ";", "\x02").Replace
	for _, model := range texts {
		for _, text := range texts {
			f.Add(encode(model), encode(text))
		}
	}
	f.Fuzz(func(t *testing.T, model, text string) {
		var got, want Received
		r := propertyReader{pattern: newPropertyPattern(model)}
		r.read(&got, text)
		want.setProperties(text)
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%q with the pattern of %q: %+v, want %+v", text, model, got, want)
		}
	})
}

func TestPatternFollowsTheMessages(t *testing.T) {
	t.Parallel()
	var r propertyReader
	for _, text := range []string{"TAGS\x01A\x02", "KEYS\x01k\x02TAGS\x01A\x02"} {
		for range patternFrom {
			r.read(new(Received), text)
		}
		for range 2 * patternFrom { // Single messages of another kind do not replace the pattern.
			if !r.pattern.apply(new(Received), text) {
				t.Fatalf("%q does not match the pattern %+v", text, r.pattern)
			}
			r.read(new(Received), text)
			r.read(new(Received), "other\x011\x02")
		}
		r.read(new(Received), text)
	}
}

func BenchmarkPropertyPattern(b *testing.B) {
	const rest = "\x02MSG_REGION\x01DefaultRegion\x02CLUSTER\x01DefaultCluster\x02TRACE_ON\x01true\x02WAIT\x01true\x02"
	pattern := newPropertyPattern("UNIQ_KEY\x011" + rest)
	for name, p := range map[string]*propertyPattern{"without": nil, "with": pattern} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				r := propertyReader{pattern: p}
				r.read(new(Received), "UNIQ_KEY\x017F000001000000000000000000000001"+rest)
			}
		})
	}
}
