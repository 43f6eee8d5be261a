// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"os"
	"path/filepath"
)

// AccessFile is the file in a restored data directory that has the Access of the backup. It is missing for AccessOff.
const AccessFile = "restored.access"

// Access says whether the cluster of a backup had access control.
type Access string

// Values of Access.
const (
	AccessOff     Access = ""
	AccessOn      Access = "on"
	AccessUnknown Access = "unknown" // the backup has users, and is of a version that did not record it
)

// Access returns AccessOn if any master of the backup had access control.
func (m *Manifest) Access() (access Access) {
	for _, g := range m.Groups {
		if g.AccessControl != nil && *g.AccessControl {
			return AccessOn
		}
		if g.AccessControl == nil && m.SecretCount > 0 {
			access = AccessUnknown
		}
	}
	return access
}

// RestoredAccess returns the Access of the backup from which a data directory was restored. A damaged file counts as AccessOn.
func RestoredAccess(data string) Access {
	path := filepath.Join(data, AccessFile)
	if _, err := os.Stat(path); err != nil {
		return AccessOff
	}
	if text, _ := os.ReadFile(path); Access(text) == AccessUnknown {
		return AccessUnknown
	}
	return AccessOn
}
