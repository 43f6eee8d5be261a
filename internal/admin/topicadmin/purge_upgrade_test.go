// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"errors"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin"
)

func TestPurgeNamesOneStepOfTheUpgrade(t *testing.T) {
	t.Parallel()
	unfinished := errors.New("finish the upgrade")
	for second, want := range map[error]string{
		errCannotPurge: "plan: b: " + errCannotPurge.Error(),
		unfinished:     "plan: a, b: finish the upgrade",
	} {
		err := &admin.PartialError{Op: "plan", Failed: []string{"a", "b"}, Errs: []error{unfinished, second}}
		if got := javaBrokersFirst(err).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
