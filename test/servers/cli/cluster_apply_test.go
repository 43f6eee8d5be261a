// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestApplyRefusesWithTheReason(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, unguarded())
	const longer = "topics: [{name: t, queues: 1, attributes: {reserve.time: 720}}, {name: plain, queues: 1}]"
	must(t, c, longer, "cluster", "apply", "-")
	for file, want := range map[string]string{
		"topics: [{name: t, queues: 1, attributes: {reserve.time: 1}}]":                                       "older than 1 hour, whether or not they were consumed: this needs --force",
		"topics: [{name: t, queues: 1}]":                                                                      "older than 72 hours",
		"topics: [{name: plain, queues: 1, attributes: {reserve.time: 24}}]":                                  "older than 24 hours",
		"{topics: [{name: t, queues: 1}], settings: {fileReservedTime: 720}}":                                 "leaves out (reserve.time: 720): this needs --force",
		"{topics: [{name: t, queues: 1, attributes: {reserve.time: -1}}], settings: {fileReservedTime: 720}}": "",
		"topics: [{name: t, queues: 1, attributes: {reserve.time: 721}}]":                                     "",
		"topics: [{name: fresh, queues: 1, attributes: {reserve.time: 1}}]":                                   "",
		"topics: [{name: t, queues: 1, attributes: {reserve.tim: 720}}]":                                      `unknown attribute "reserve.tim": want cleanup.policy, `,
		"topics: [{name: plain, queues: 1, attributes: {message.type: fifo}}]":                                "attribute message.type: value is not in set",
		"groups: [{name: g, attributes: {member.prefech: 1}}]":                                                "unsupported key: member.prefech: did you mean member.prefetch?",
		"settings: {fileReservedTime: -5}":                                                                    "line 1: setting fileReservedTime: ",
		"settings: {listenPort: 1}":                                                                           "line 1: setting listenPort: no request may change",
	} {
		if s := run(t, c, file, "cluster", "apply", "-", "--dry-run"); (s.code == 0) != (want == "") || !strings.Contains(s.err, want) {
			t.Errorf("%s: %+v, want %q", file, s, want)
		}
	}
	const shorter = "topics: [{name: t, queues: 1, attributes: {reserve.time: 1}}]"
	if s := run(t, c, shorter, "cluster", "apply", "-"); s.code != 1 || !strings.Contains(must(t, c, "", "cluster", "export"), "reserve.time: 720") {
		t.Errorf("without --force: %+v", s)
	}
	if out := must(t, c, shorter, "cluster", "apply", "-", "--force"); !strings.Contains(out, "reserve.time 720 -> 1") {
		t.Errorf("with --force: %s", out)
	}
}

func TestChangesOfOrderedTopicsWarnOfMovingKeys(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "ordered", "--order", "-q", "2")
	must(t, c, "", "topic", "create", "plain", "-q", "2")
	for _, tt := range []struct {
		command, file string
		warns         bool
	}{
		{"topic expand ordered -q 3", "", true},
		{"topic shrink ordered -q 1", "", true},
		{"topic update ordered -q 3", "", true},
		{"cluster apply -", "topics: [{name: ordered, queues: 3, order: true}]", true},
		{"topic update ordered --read-queues 3", "", false},
		{"topic expand plain -q 3", "", false},
		{"cluster apply -", "topics: [{name: fresh, queues: 3, order: true}]", false},
	} {
		if s := run(t, c, tt.file, strings.Fields(tt.command+" --dry-run")...); s.code != 0 || strings.Contains(s.err, "its keys go to other queues") != tt.warns {
			t.Errorf("%s %s: %+v", tt.command, tt.file, s)
		}
	}
}
