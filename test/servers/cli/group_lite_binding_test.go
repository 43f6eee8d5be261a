// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"strings"
	"testing"
)

func TestBindingToATopicThatIsNoLiteParent(t *testing.T) {
	t.Parallel()
	r := startKind(t, "lite", false)
	r.run("topic create plain")
	for line, want := range map[string]string{
		"group create a --attribute lite.bind.topic=plain":   "lacks the attribute",
		"group update G --attribute lite.bind.topic=missing": "does not exist",
		"group create b --attribute lite.bind.topic=T":       "",
	} {
		if got := r.run(line); !strings.Contains(got, want) || strings.Contains(got, "message.type=LITE") != (want != "") {
			t.Errorf("goddard %s prints %q, want %q", line, got, want)
		}
	}
}

func TestNewLiteGroupIsOrderly(t *testing.T) {
	t.Parallel()
	r := startKind(t, "lite", false)
	r.run("group create old")
	for line, want := range map[string]bool{
		"group create a --attribute lite.bind.topic=T":                 true,
		"group create b --attribute lite.bind.topic=T --orderly=false": false,
		"group create c": false,
		"group update old --attribute lite.bind.topic=T": false,
	} {
		if got := r.run(line); strings.Contains(got, ", orderly") != want {
			t.Errorf("goddard %s prints %q, want an orderly group: %v", line, got, want)
		}
	}
}
