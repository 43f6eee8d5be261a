// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import "testing"

func TestOwnsAlone(t *testing.T) {
	t.Parallel()
	owners := map[string][]string{"%RETRY%a_b%own": {"a_b%own"}, "%RETRY%a_b%foreign": {"a"}, "%RETRY%a_b%shared": {"a", "a_b%shared"}}
	groupsOf := func(topic string) []string { return owners[topic] }
	for name, want := range map[string]bool{
		"a_b%t": true, "a_b%other%t": true, "%DLQ%a_b%g": true, "%LMQ%a_b%q": true, "%LMQ%$a_b%parent$lite": true,
		"%RETRY%a_b%own": true, "%RETRY%a_b%unowned": true, "%RETRY%a_b%g+other%t": true, "%RETRY%%LMQ%a_b%g": true,

		"a_b": false, "a_bc%t": false, "A_b%t": false, "other%a_b%t": false, "%LMQ%$parent$a_b%lite": false,
		"%RETRY%a_b%foreign": false, "%RETRY%a_b%shared": false, "%RETRY%g+a_b%t": false, "%RETRY%other%g_a_b%t": false,
	} {
		if got := OwnsAlone("a_b", name, groupsOf); got != want {
			t.Errorf("%s: got %t", name, got)
		}
		if OwnsAlone("", name, groupsOf) {
			t.Errorf("the empty namespace owns %s", name)
		}
	}
}
