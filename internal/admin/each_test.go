// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
)

func TestSomeFail(t *testing.T) {
	t.Parallel()
	servers := []admin.NameServer{"one", "two", "three", "four", "five"}
	done, err := admin.Change("do it", servers, func(n admin.NameServer) error {
		if n == "two" || n == "four" {
			return errors.New("cannot")
		}
		if n == "five" {
			return errors.New("other")
		}
		return nil
	})
	if !slices.Equal(done, []admin.NameServer{"one", "three"}) {
		t.Errorf("done at %v", done)
	}
	want := "do it: done at name server one, name server three, but not at all servers: name server two, name server four: cannot; name server five: other"
	if err == nil || err.Error() != want {
		t.Errorf("error %v, want %q", err, want)
	}
}
