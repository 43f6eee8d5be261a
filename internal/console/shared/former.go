// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package shared

import "errors"

// ErrNotYet is never returned.
var ErrNotYet = errors.New("not yet")
