// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package watch

import "context"

// PrepareSharing does nothing.
func (w *Watcher) PrepareSharing(context.Context) {}
