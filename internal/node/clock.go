// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import "time"

// now returns the time of day for all parts of the server.
func (n *node) now() time.Time { return n.cfg.Env.Wall.Now() }
