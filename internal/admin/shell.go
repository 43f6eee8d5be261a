// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import "strings"

// ShellWord returns the name of a topic, group or broker as an argument for a shell.
func ShellWord(name string) string {
	if strings.Contains(name, "|") {
		return `"` + name + `"`
	}
	return name
}
