// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"errors"
	"fmt"
	"testing"
)

// The texts are those that released servers send and store.
func TestSuspicionsOfReleasedServers(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		reason Suspicion
		text   string
		kind   SuspicionKind
	}{
		{"", "", NotSuspect},
		{SuspectMemory, "memory", LostMemory},
		{SuspectDamageAt(7), "the commit log is damaged at offset 7", DamagedStore},
		{SuspectEpochFile, "the commit log is damaged, or the list of its epochs", DamagedStore},
		{SuspectTables(errors.New("a.json is missing")), "the commit log is damaged, or a.json is missing", DamagedStore},
		{SuspectUnknownEpoch, "its newest epoch is not known to it", OtherLoss},
		{SuspectOldData, "its data is from an old backup or a copy", OtherLoss},
		{SuspectReplacedLog, "it has to copy the whole log of the master", OtherLoss},
		{SuspectShortLog(1, 2), "its log ends at 1, but messages up to 2 were confirmed", OtherLoss},
		{"memory of a later release", "memory of a later release", OtherLoss},
	} {
		if string(row.reason) != row.text || row.reason.Kind() != row.kind {
			t.Errorf("got %q of kind %d, want %q of kind %d", row.reason, row.reason.Kind(), row.text, row.kind)
		}
	}
}

func TestMarksOfReleasedServers(t *testing.T) {
	t.Parallel()
	for mark, remark := range map[Mark]string{
		MarkForwarded:    "forwarded by a replica",
		MarkFollower:     "this broker is not the master of its group",
		MarkDeposed:      "this broker is no longer the master of its group: the new one may have executed the request",
		MarkOtherCluster: "the controller belongs to another cluster than the broker",
		MarkNoSlave:      ResponseName(SlaveNotAvailable),
	} {
		if !mark.Matches(remark) || mark.Matches("no topic "+remark) {
			t.Errorf("%q must match %q, and only as a whole", mark, remark)
		}
	}
}

func TestSettingsRemarksOfReleasedServers(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		remark, text string
		want         SettingsOutcome
	}{
		{SettingsRemark(nil, nil, ""), "", SettingsOutcome{}},
		{SettingsRemark([]string{"a", "b"}, nil, ""), "ignored: a; b", SettingsOutcome{Ignored: "a; b"}},
		{
			SettingsRemark(nil, []string{"a", "b"}, "w"), "takes effect after a restart: a, b; warning: w",
			SettingsOutcome{Restart: true, Warning: "w"},
		},
	} {
		if got := SettingsOutcomeOf(row.text); row.remark != row.text || got != row.want {
			t.Errorf("wrote %q and read %+v, want %q and %+v", row.remark, got, row.text, row.want)
		}
	}
}

func TestDetailsOfRemarks(t *testing.T) {
	t.Parallel()
	if got := BusyWord("[OVERLOAD]system busy") + BusyWord("no topic [OVERLOAD]"); got != "OVERLOAD" {
		t.Errorf("busy words: %q", got)
	}
	if got := UnsupportedKey(fmt.Errorf("%w; b: failed", Errorf(SystemError, "unsupported key: a.b"))); got != "a.b" {
		t.Errorf("unsupported key: %q", got)
	}
	err := Errorf(NoPermission, "User:u has no permission to access Topic:t from 10.0.0.1, no matched policies. "+
		"The user is confined to the namespace n.")
	if got, ok := ConfinedRefusalOf(err); !ok || got != (ConfinedRefusal{Kind: "Topic", Name: "t", Namespace: "n"}) {
		t.Errorf("confined refusal: %+v", got)
	}
	if !errors.Is(err, NoRightTo("Topic:t")) || errors.Is(err, NoRightTo("Group:t")) {
		t.Errorf("the refused resource of %q is Topic:t", err)
	}
}
