// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import "testing"

func TestNewLiteGroupIsOrderly(t *testing.T) {
	t.Parallel()
	file := func(key string) string {
		return "settings: {}\ntopics: []\ngroups:\n  - name: chat\n" + key + "    attributes:\n      lite.bind.topic: chats\n"
	}
	const orderly, unordered = "    orderly: true\n", "    orderly: false\n"
	for key, exported := range map[string]string{"": orderly, orderly: orderly, unordered: unordered} {
		d := emptyCluster()
		if _, err := apply(d, file(key)); err != nil {
			t.Fatal(err)
		}
		if text, _, err := Write(d, Access{}, ""); string(text) != file(exported) || err != nil {
			t.Errorf("with %q, the export is %q, %v", key, text, err)
		}
		// Without the key, an existing group stays as it is, and another change needs no consent.
		f, err := Parse([]byte(file("    retryMax: 3\n")))
		if err != nil {
			t.Fatal(err)
		}
		p, err := f.Plan(d)
		if err != nil || len(p.Changes) != 1 || p.Changes[0].Text != "retryMax 16 -> 3" || p.Changes[0].Objection != "" {
			t.Errorf("after %q, the plan is %+v, %v", key, p, err)
		}
	}
}
