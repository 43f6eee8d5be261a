// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retention

import "github.com/goddard-mq/goddard/internal/vsync"

// The tests run in virtual time, which must pass while a goroutine waits for a lock.
func init() { vsync.UseVirtualTime() }
