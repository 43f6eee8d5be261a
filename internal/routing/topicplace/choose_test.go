// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicplace

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// parse reads groups of the form NAME:RACK:LOAD. The rack - stands for none, and a negative load closes the group.
func parse(t *testing.T, text string) (groups Groups) {
	for field := range strings.FieldsSeq(text) {
		var g Group
		if _, err := fmt.Sscan(strings.ReplaceAll(field, ":", " "), &g.Name, &g.Rack, &g.Load); err != nil {
			t.Fatal(err)
		}
		g.Rack = strings.Trim(g.Rack, "-")
		g.Closed = g.Load < 0
		groups = append(groups, g)
	}
	return groups
}

func TestChoose(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		groups, present string
		count           int
		want            string
	}{
		"a small cluster":              {"a:x:5 b:x:-1", "", 3, "a b"},
		"racks count before load":      {"a:x:0 b:x:1 c:y:9 d:y:8 e:z:7 f:z:9", "", 3, "a d e"},
		"no racks":                     {"a:-:4 b:-:1 c:-:2 d:-:3", "", 3, "b c d"},
		"two racks":                    {"a:x:0 b:x:1 c:x:2 d:y:9", "", 3, "a b d"},
		"more groups than racks":       {"a:x:0 b:x:1 c:x:2 d:y:7 e:y:8 f:y:9", "", 4, "a b d e"},
		"a rack is closed":             {"a:x:1 b:x:2 c:y:3 d:y:4 e:z:-1", "", 3, "a b c"},
		"too few groups are open":      {"a:x:1 b:y:-1 c:x:-1 d:x:2", "", 3, "a b d"},
		"one group":                    {"a:x:3 b:y:2 c:z:4", "", 1, "b"},
		"an interrupted creation":      {"a:x:0 b:x:9 c:y:1 d:z:2", "b b", 3, "b c d"},
		"a group of the topic is down": {"a:x:1 b:y:2 c:z:3", "e f", 3, "a e f"},
		"the topic has more already":   {"a:x:0 b:y:0 c:z:0", "b c", 1, "b c"},
	} {
		got := parse(t, row.groups).Choose("T", row.count, strings.Fields(row.present))
		if strings.Join(got, " ") != row.want {
			t.Errorf("%s: %v, want %s", situation, got, row.want)
		}
	}
}

func TestEqualGroupsAreChosenByTheName(t *testing.T) {
	t.Parallel()
	groups := parse(t, "a:x:0 b:x:0 c:y:0 d:y:0 e:z:0 f:z:0")
	reversed := slices.Clone(groups)
	slices.Reverse(reversed)
	topics := map[string]int{}
	for i := range 600 {
		chosen := groups.Choose(fmt.Sprint("t", i), UsualCount, nil)
		if again := reversed.Choose(fmt.Sprint("t", i), UsualCount, nil); !slices.Equal(chosen, again) {
			t.Fatalf("two attempts choose %v and %v", chosen, again)
		}
		for _, name := range chosen {
			topics[name]++
		}
	}
	for _, g := range groups {
		if topics[g.Name] < 250 {
			t.Errorf("topics by group: %v, want about 300 each", topics)
		}
	}
}
