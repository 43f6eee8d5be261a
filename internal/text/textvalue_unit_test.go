// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package text_test

import (
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func TestWithoutUnit(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"7d": "168", "1.5d": "36", "120 min": "2", "7天": "168", " 1W ": "168", "36500d": "876000", "0s": "0",
		"24": "24", "0": "0", "-1": "-1", "": "", "soon": "soon", "1M": "1M", "999999w": "999999w",
	} {
		if got, err := textvalue.WithoutUnit(text, time.Hour); got != want || err != nil {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
	for _, text := range []string{"90m", "1s", "1h1ns", "-1h"} {
		if got, err := textvalue.WithoutUnit(text, time.Hour); got != text || err == nil {
			t.Errorf("%q: got %q, %v, want an error", text, got, err)
		}
	}
}
