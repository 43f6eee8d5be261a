// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/watch"
)

func TestAdviceAboutMembersNeedsEvidence(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		members []memberRow
		want    string
	}{
		"the only member has given up its queue": {[]memberRow{{}}, ""},
		"two members share one queue":            {[]memberRow{{Queues: 1}, {}}, "more members than queues"},
		"an ordered member is past its failures": {[]memberRow{{Queues: 1, Failed: 1, ordered: true}}, ""},
		"the failures of a member are retried":   {[]memberRow{{Queues: 1, Failed: 1}}, "fails on most messages"},
	} {
		p := GroupPage{Enabled: true, Queues: []groupQueue{{Topic: "orders"}}, Consumers: row.members}
		p.Members = len(row.members)
		p.explain(&api.Call{Snap: &watch.Snapshot{}}, nil, false)
		var got string
		for _, reason := range p.Reasons {
			got += reason.Text
		}
		if (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
			t.Errorf("%s: the advice is %q, want %q", situation, got, row.want)
		}
	}
}
