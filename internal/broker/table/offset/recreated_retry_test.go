// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package offset

import "testing"

// A POP group that started over in the retry topic of another group would have a lag there for ever.
func TestOnlyPullGroupStartsOverInRetryTopic(t *testing.T) {
	t.Parallel()
	const topic = "%RETRY%shop_paid"
	table := open(t, options(t.TempDir()))
	d := table.deleted
	table.addReaderLocked(topic, "shop", 1)
	table.addReaderLocked(topic, "shop_paid", 1)
	if groups := d[topic].Groups; len(groups) != 1 || groups["shop_paid"] != 1 {
		t.Errorf("these groups start over: %v", groups)
	}
}
