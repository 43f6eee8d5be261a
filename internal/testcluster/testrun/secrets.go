// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testrun

import (
	"regexp"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

var (
	firstKey      = regexp.MustCompile(`GODDARD_SECRET_KEY=(?:\$\(cat "(.*)"\)|(\S+))`)
	firstPassword = regexp.MustCompile(`user admin, password (?:in "(.*)"|(\S+)) \(`)
)

// FirstKey returns the secret key of the user admin that the output of a server has or names, or "". disk is that of
// the server.
func FirstKey(disk vfs.FS, output string) string { return secretIn(disk, output, firstKey) }

// FirstPassword is like FirstKey for the password of the console.
func FirstPassword(disk vfs.FS, output string) string { return secretIn(disk, output, firstPassword) }

func secretIn(disk vfs.FS, output string, pattern *regexp.Regexp) string {
	found := pattern.FindStringSubmatch(output)
	if found == nil {
		return ""
	}
	if found[1] == "" {
		return found[2]
	}
	text, _ := vfs.ReadFile(disk, found[1]) // The caller fails without the secret.
	return strings.TrimSpace(string(text))
}
