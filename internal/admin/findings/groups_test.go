// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestRefusalIsTheCauseOfAGroupWithoutMembers(t *testing.T) {
	t.Parallel()
	check := &protocol.GroupCheck{CheckedAt: 1}
	want := map[string]string{"refused": "at 10.0.0.8: check signature failed.", "stopped": "start the application"}
	for group := range want {
		check.Unattended = append(check.Unattended, protocol.GroupFault{Kind: protocol.UnattendedBacklog, Group: group, Waiting: 1, Since: 1})
	}
	refusal := auth.GroupRefusal{Group: "refused", Addr: netip.MustParseAddr("10.0.0.8"), Reason: "check signature failed.", Last: time.Now()}
	facts := &Facts{Checks: map[string]*protocol.GroupCheck{"broker-a": check}, Reports: []Report{{Refused: []auth.GroupRefusal{refusal}}}}
	list := Of(Judge(facts), NoMembers)
	if len(list) != len(want) {
		t.Fatalf("findings: %+v", list)
	}
	for _, f := range list {
		if !strings.Contains(f.Cause, want[f.Subject]) {
			t.Errorf("%s: %s", f.Subject, f.Cause)
		}
	}
}
