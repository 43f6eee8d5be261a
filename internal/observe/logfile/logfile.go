// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package logfile rotates log files: PATH becomes PATH.1, PATH.1 becomes PATH.2, and so on. The caller decides what a failure means:
// the log of a server continues in the old file, and the audit log reports the error.
package logfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// Name returns the path of a file: 0 is the current file, 1 the newest full file.
func Name(path string, age int) string {
	if age == 0 {
		return path
	}
	return fmt.Sprintf("%s.%d", path, age)
}

// Rotate renames the files, and keeps so many of them. Afterwards there is no file at path.
func Rotate(path string, keep int) error {
	if keep == 0 {
		return os.Remove(path)
	}
	for age := keep; age > 0; age-- {
		if err := os.Rename(Name(path, age-1), Name(path, age)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
