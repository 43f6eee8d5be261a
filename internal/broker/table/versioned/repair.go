// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package versioned

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Repair is called for a file that is missing, or that somebody has replaced. It reports whether Read and Replay get all changes anyway:
// from the file if it was only edited, or else from its backup and the journals. A file that is older than its backup is moved aside.
func Repair(f File) (complete bool, err error) {
	for _, journal := range statefile.JournalPaths(f.Path) {
		if _, err := f.FS.Stat(journal); err != nil {
			return false, nil
		}
	}
	file, hasFile := counterIn(f.FS, f.Path)
	backup, hasBackup := counterIn(f.FS, f.Path+".bak")
	if hasFile && hasBackup && file < backup {
		f.Logger.Warn("state file is older than its backup, and is moved aside; to return to an old copy, also remove the backup and the journals",
			"file", f.Path, "moved_to", f.Path+".stale")
		if err := f.FS.Rename(f.Path, f.Path+".stale"); err != nil {
			return false, fmt.Errorf("move a stale state file aside: %w", err)
		}
	}
	return hasFile || hasBackup, nil
}

// counterIn returns the number of changes that a file contains.
func counterIn(fsys vfs.FS, path string) (counter int64, ok bool) {
	var head struct {
		Version *protocol.DataVersion `json:"dataVersion"`
	}
	content, err := vfs.ReadFile(fsys, path)
	if err != nil || javajson.Unmarshal(content, &head) != nil || head.Version == nil {
		return 0, false
	}
	return head.Version.Counter, true
}
