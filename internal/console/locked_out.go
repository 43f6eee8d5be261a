// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
)

// endLockedSessions ends the sessions of users who are locked out, until ctx ends. They would otherwise work again
// when the user is unlocked.
func (c *Console) endLockedSessions(ctx context.Context) {
	for sleep.Beat(ctx, time.Second) {
		for _, u := range c.Users.All() {
			if u.Disabled {
				c.Sessions.EndAll(u.Name)
			}
		}
	}
}
