// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupops

import (
	"strings"
	"testing"
	"time"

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

func TestAdviceAboutAnOrderedMemberThatHasFailed(t *testing.T) {
	t.Parallel()
	explain := func(resets ...*watch.Reset) []api.Problem {
		p := GroupPage{Enabled: true, Queues: []groupQueue{{Topic: "orders"}}, Resets: resets}
		p.Consumers = []memberRow{{Client: "m", Queues: 1, Failed: 1, ordered: true}}
		p.Members, p.Lag = 1, 5
		p.explain(&api.Call{Snap: &watch.Snapshot{}}, nil, false)
		return p.Reasons
	}
	if got := explain(); len(got) != 1 || strings.Contains(got[0].Text, "dead letters") {
		t.Errorf("without a skip: %+v", got)
	}
	if got := explain(&watch.Reset{At: time.Now()}); len(got) != 0 {
		t.Errorf("after a skip: %+v", got)
	}
}
