// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dataformat

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Formats. Directories can also have the numbers in between, which count as the next higher constant once it is needed.
const (
	// Base is the format in which Java brokers can take part. A directory without a version file has it, and so has a
	// broker that reports none.
	Base = 2
	// Reversible is the format that only Goddard can replicate, but whose store a Java broker can take back. It begins as
	// soon as a feature needs it. Higher formats wait until the upgrade is finished.
	Reversible = 4
	// Full is the format of a directory that Java cannot take back.
	Full = 9
	// V10 adds Kafka's groups and the notes on offsets. Every server that can run beside this one understands it, so a
	// broker that may write Full may also write V10.
	V10 = 10
	// V11 is the format of version 1.6.
	V11 = 11
	// Current is the highest format that this binary understands.
	Current = V11
)

// previousRelease is the oldest release that can run beside this one. It is the first that understands V10.
const previousRelease = "1.5.0"

// CheckRelease returns an error if a server that reports a format runs a release of Goddard that is too old to work with
// this one.
func CheckRelease(reported int) error {
	if reported > Base && reported < V10 {
		return fmt.Errorf("a server with a version before %s (data format %d) cannot work with one of this version: "+
			"upgrade the cluster to %[1]s first, or stop all servers and upgrade them together", previousRelease, reported)
	}
	return nil
}

// Reported returns the format in an optional field of a request or response, which is 0 if the sender did not set it.
func Reported(field int) int { return max(field, Base) }

// ErrNewer is returned for a directory whose format is higher than Current.
var ErrNewer = errors.New("a newer version of Goddard has written it")

func versionPath(root string) string { return filepath.Join(root, "formatVersion") }

// Read returns the format of the store in the directory root, which need not exist. It changes nothing. The error wraps ErrNewer if this
// binary must not use the directory.
func Read(fsys vfs.FS, root string) (int, error) {
	version, _, err := read(fsys, root)
	return version, err
}

// recordsPrefix begins the second line of the file if the records have a lower format than the directory, see Gate.MarkLocal.
const recordsPrefix = "records "

// read is like Read, and also returns the format of the records.
func read(fsys vfs.FS, root string) (version, records int, err error) {
	_, err = statefile.Peek(fsys, versionPath(root), func(b []byte) (err error) {
		// Later formats may add lines.
		first, rest, _ := bytes.Cut(b, []byte{'\n'})
		if version, err = strconv.Atoi(string(bytes.TrimSpace(first))); err != nil || version < 1 {
			return fmt.Errorf("it contains %.40q instead of a number: copy it from another broker of the group, or write %d into it if no newer Goddard has used the directory", first, Current)
		}
		if _, err := fmt.Sscanf(string(rest), recordsPrefix+"%d", &records); err != nil {
			records = version
		}
		return nil
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Base, Base, nil
	case err != nil:
		return 0, 0, fmt.Errorf("read the format of the data directory: %w", err)
	case version > Current:
		return 0, 0, fmt.Errorf("the data directory %s has format %d, and this binary understands formats up to %d: %w. Use that version or a later one",
			root, version, Current, ErrNewer)
	}
	return Reported(version), Reported(min(records, version)), nil
}

// write stores the format of a directory and returns when it is on disk.
func write(fsys vfs.FS, root string, version, records int) error {
	content := fmt.Appendf(nil, "%d\n", version)
	if records < version {
		content = fmt.Appendf(content, "%s%d\n", recordsPrefix, records)
	}
	if err := statefile.Write(fsys, versionPath(root), content); err != nil {
		return fmt.Errorf("raise the format of the data directory to %d: %w", version, err)
	}
	return nil
}

// Mark stores the format of a directory that no broker has used yet.
func Mark(fsys vfs.FS, root string, version int) error {
	if version <= Base {
		return nil
	}
	return write(fsys, root, version, version)
}
