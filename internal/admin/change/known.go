// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
)

// Known is a change whose consequences the caller knows, for example because the user has named what goes. The caller
// also executes it, after Plan.Check.
type Known struct {
	Name string // is the subject
	Loss Item
	Asks Asking
	// Survey, if set, is called for each plan, and returns what the change would do now. An answer holds only for the
	// same result, see Plan.Bind.
	Survey func(ctx context.Context) (content any, err error)
}

// Subject implements Change.
func (c *Known) Subject() string { return c.Name }

// Describe implements Change.
func (c *Known) Describe(ctx context.Context, p *Plan) error {
	if c.Survey != nil {
		content, err := c.Survey(ctx)
		if err != nil {
			return err
		}
		p.Bind(content)
	}
	p.Asks = c.Asks
	p.Lose(c.Loss)
	return nil
}

// Execute implements Change. It does nothing.
func (c *Known) Execute(context.Context, *Plan) ([]admin.Broker, error) { return nil, nil }
