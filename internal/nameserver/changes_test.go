// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package nameserver

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestRegistrationOfChanges(t *testing.T) {
	t.Parallel()
	first := new(int64(1))
	for name, row := range map[string]struct {
		byTool             string // a topic that a request has deleted before
		next               broker
		continued, current bool
		topics             string
	}{
		"a creation and a deletion":    {"", broker{after: first, topics: []string{"z"}, deleted: []string{"x"}}, true, true, "y z"},
		"a registration was missed":    {"", broker{after: new(int64(7)), deleted: []string{"x"}}, false, true, "x y"},
		"another connection":           {"", broker{after: first, conn: 2, deleted: []string{"x"}}, false, true, "x y"},
		"the tool was faster":          {"x", broker{after: first, deleted: []string{"x"}}, true, true, "y"},
		"the broker has kept a topic":  {"x", broker{after: first, topics: []string{"z"}}, true, false, "y z"},
		"a slave cannot remove routes": {"", broker{id: 1, after: first, deleted: []string{"x"}}, true, true, "x y"},
	} {
		w := newTestTable(t)
		for id := range int64(2) {
			w.register(broker{id: id, version: *first, topics: []string{"x", "y"}})
		}
		w.table.deleteTopic(row.byTool, "", false)
		continued := w.register(row.next).continued
		_, current := w.table.dataVersion("C", "a:0", w.now)
		if topics := strings.Join(slices.Sorted(maps.Keys(w.table.topics)), " "); continued != row.continued || current != row.current || topics != row.topics {
			t.Errorf("%s: continued %v, current %v, topics %s", name, continued, current, topics)
		}
	}
}
