// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestHugeInputHasAShortError(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 1<<20)
	for want, text := range map[string]string{
		"the limit is 1048576": "topics: [" + strings.Repeat("1,", 7<<20) + "1]",
		"thousands of further": "topics: [" + strings.Repeat("1,", 2*maxFound) + "1]",
		"keys are too many":    "settings: {" + strings.Repeat("a,", maxFound) + "a}",
		"unknown anchor":       "topics: *" + long,
		"includes itself":      "topics: [&a {name: a, <<: [*a, *a]}]",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 4000 {
			t.Errorf("want a short error with %q, got %.500v", want, err)
		}
	}
}

func TestListOfIncludedMappings(t *testing.T) {
	t.Parallel()
	f, err := Parse([]byte("topics:\n- &a {name: a, queues: 2}\n- &b {name: b, queues: 3, order: true}\n- <<: [*a, *b]\n  name: c\n"))
	if err != nil {
		t.Fatal(err)
	}
	if c := f.topics[2].config; c.TopicName != "c" || c.ReadQueueNums != 2 || !c.Order {
		t.Errorf("got %+v", c)
	}
}

func TestNamesAreStringsInYAML11(t *testing.T) {
	t.Parallel()
	for text, quoted := range map[string]bool{"on": true, "no": true, "Y": true, "OFF": true, "1_000": true, "12:30": true, "2024-13-45": true, "notes": false, "1s": false} {
		if out, err := yaml.Marshal(name(text)); err != nil || (out[0] == '"') != quoted {
			t.Errorf("%s is written as %s: %v", text, out, err)
		}
	}
}
