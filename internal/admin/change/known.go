// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
)

// Known is a change whose loss the caller knows, because the user has named what goes. The caller also executes it,
// after Plan.Check.
type Known struct {
	Name string // is the subject
	Loss Item
}

// Subject implements Change.
func (c *Known) Subject() string { return c.Name }

// Describe implements Change.
func (c *Known) Describe(_ context.Context, p *Plan) error {
	p.Lose(c.Loss)
	return nil
}

// Execute implements Change. It does nothing.
func (c *Known) Execute(context.Context, *Plan) ([]admin.Broker, error) { return nil, nil }
