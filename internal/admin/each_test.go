// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"errors"
	"slices"
	"testing"
)

func TestSomeFail(t *testing.T) {
	t.Parallel()
	servers := []NameServer{"one", "two", "three", "four", "five"}
	done, err := Change("do it", servers, func(n NameServer) error {
		if n == "two" || n == "four" {
			return errors.New("cannot")
		}
		if n == "five" {
			return errors.New("other")
		}
		return nil
	})
	if !slices.Equal(done, []NameServer{"one", "three"}) {
		t.Errorf("done at %v", done)
	}
	want := "do it: done at name server one, name server three, but not at all servers: name server two, name server four: cannot; name server five: other"
	if err == nil || err.Error() != want {
		t.Errorf("error %v, want %q", err, want)
	}
}
