// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestHugeTextsAreRefused(t *testing.T) {
	t.Parallel()
	var many strings.Builder
	for i := range maxProperties + 1 {
		fmt.Fprintf(&many, "unknown%d=1\n", i)
	}
	for want, text := range map[string]string{
		"more than 10000 settings": many.String(),
		"more than 4 MiB":          strings.Repeat("\\\n", maxTextBytes),
	} {
		if _, err := ParseProperties([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestManyUnknownKeysHideNoMisspelledProtection(t *testing.T) {
	t.Parallel()
	var target struct {
		Port int32 `rmq:"listenPort"`
	}
	file, long := Layer{Source: FromFile}, strings.Repeat("x", 100_000)
	file.Add("f", long, "1")
	file.Add("f", "listenPort", long)
	for i := range 2 * maxSuggested {
		file.Add("f", fmt.Sprint("key", i), "1")
	}
	file.Add("f", "aclEnabled", "true")
	loaded, err := Load([]Target{{Config: &target}}, file)
	if err == nil || !strings.Contains(err.Error(), "did you mean aclEnable?") {
		t.Errorf("got %v", err)
	}
	for _, warning := range loaded.Warnings {
		if len(warning) > 1000 {
			t.Errorf("a warning has %d bytes: %.100s", len(warning), warning)
		}
	}
}
