// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// WithRights adds the rights that a command needs to a refusal, because the broker's text names only the resource.
// It adds nothing for a confined user, whose confinement would end with these rights.
func WithRights(err error, rights string) error {
	if !errors.Is(err, protocol.ErrNoRight) || errors.Is(err, auth.ErrConfined) {
		return err
	}
	return fmt.Errorf("%w. This command needs %s", err, rights)
}
