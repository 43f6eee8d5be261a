// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dataformat

// Former names, until their last callers are changed.
const (
	Pop, Tier, V4, LastAutomatic = Reversible, Reversible, Reversible, Reversible
	V5, V6, V7, V9               = Full, Full, Full, Full
)
