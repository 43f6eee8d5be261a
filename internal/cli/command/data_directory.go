// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import "os"

func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// DefaultData is the data directory of a server that is started without --data.
const DefaultData = "goddard-data"
