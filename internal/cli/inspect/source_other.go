// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux

package inspect

// data returns off: holes in sparse files are not detected.
func (s *source) data(off int64) int64 { return off }
