// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"errors"
	"strings"
	"testing"
)

func TestSuggestUpgrade(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]bool{"lane.of": true, "deliver.to; broker-b": true, "lane.off": false} {
		refusal := errors.New("broker-a: unsupported key: " + key)
		err := SuggestUpgrade(refusal)
		if !errors.Is(err, refusal) || strings.Contains(err.Error(), "upgrade") != want {
			t.Errorf("%s: got %v", key, err)
		}
	}
}
