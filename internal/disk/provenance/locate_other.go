// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build !linux && !darwin

package provenance

import "github.com/goddard-mq/goddard/internal/disk/vfs"

// locate returns no Location, because servers do not run on this system.
func locate(vfs.FS, string) Location { return Location{} }
