// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux && !darwin

package inspect

import "os"

// lockHolder reports nothing: no server runs on this system.
func lockHolder(*os.File) (pid int32, held bool) { return 0, false }
