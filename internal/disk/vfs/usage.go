// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// LevelVariable is an environment variable for tests. If it is a percentage, OS reports each file system as a disk of 1 TiB that is
// so full. Child processes inherit the variable. Its name does not begin with GODDARD_, because it is not a setting.
const LevelVariable = "TEST_GODDARD_DISK_PERCENT"

func (osFS) Usage(path string) (Usage, error) {
	measured, err := measureUsage(path)
	level := os.Getenv(LevelVariable)
	if err != nil || level == "" {
		return measured, err
	}
	percent, err := strconv.ParseInt(level, 10, 64)
	if err != nil || percent < 0 || percent > 100 {
		return Usage{}, fmt.Errorf("%s is %q: set it to a number from 0 to 100, or remove it", LevelVariable, level)
	}
	const total = 1 << 40
	free := total - total*percent/100
	return Usage{Total: total, Free: free, Available: free, Device: measured.Device}, nil
}

// ErrNoInodes is wrapped, together with syscall.ENOSPC, by the error of creating a file on a file system without free inodes.
var ErrNoInodes = errors.New("the file system has no free inodes: delete files that are not needed, see 'df -i'")

// nameInodes adds ErrNoInodes to the error of creating a file or directory, if that is the cause. The operating system
// reports it as a lack of space.
func nameInodes(fsys FS, err error) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	if u, usageErr := fsys.Usage(filepath.Dir(failed.Path)); usageErr != nil || !u.FewInodes() {
		return err
	}
	return &fs.PathError{Op: failed.Op, Path: failed.Path, Err: fmt.Errorf("%w: %w", failed.Err, ErrNoInodes)}
}
