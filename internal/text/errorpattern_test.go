// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package text_test

import (
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/text/errorpattern"
)

func TestPatterns(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"order 4711 of cus_9aXb not found":         "order <*> of cus_<*> not found",
		"订单4711不存在":                                "订单<*>不存在",
		"job 123e4567-abcd-12d3-a456-426614174000": "job <*>",
		"trace deadbeef for a.b@example.com":       "trace <*> for <*>",
		"dial 10.0.0.1:587 after 1.5s":             "dial <*> after <*>",
		"S3Exception: status code 503 for /a/17":   "S3Exception: status code 503 for /a/<*>",
		"":                                         "",
	} {
		if got := errorpattern.Of(text); got != want || !errorpattern.Matches(text, want) || errorpattern.Matches(text, "order <*>") {
			t.Errorf("%q: got %q, want %q as its only pattern", text, got, want)
		}
	}
}

func TestGroups(t *testing.T) {
	t.Parallel()
	groups := errorpattern.Groups{}
	for _, text := range []string{"order 2", "port 587", "order 1", "port 587", "order 1"} {
		groups.Add(text, 2)
	}
	want := []errorpattern.Group{
		{Pattern: "order <*>", Example: "order 1", Count: 6},
		{Pattern: "port 587", Example: "port 587", Count: 4},
	}
	if got := groups.Sorted(); !slices.Equal(got, want) {
		t.Errorf("groups: %v", got)
	}
}
