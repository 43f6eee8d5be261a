// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dataformat

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Formats.
const (
	// Base is the format of a directory without a version file, and of a broker that reports none: a RocketMQ broker, or a Goddard that is
	// older than this package.
	Base = 2
	// Pop adds the state records of POP consumers. Their kind is "pop".
	Pop = 3
	// Metadata adds the entries of package metadata to the raft log of the controllers.
	Metadata = 3
	// Tier adds the catalog of tiered topics, and its state records of the kind "tier".
	Tier = 3
	// V4 adds the state records in v4Kinds, journals of state files, and the packed queue index.
	V4 = 4
	// V5 adds the state record that finishes an upgrade, its raft entry, and the holders of POP leases.
	V5 = 5
	// V6 adds the state records in v6Kinds, and the attributes of consumer groups that need them.
	V6 = 6
	// V7 adds fields that version 1.1 would ignore.
	V7 = 7
	// V8 adds the state records in v8Kinds, and the safe defaults, which version 1.2 would ignore.
	V8 = 8
	// V9 adds segments, which hold wanted messages after their log file is removed, the record of skips in the consumer
	// offsets, and the state records in v9Kinds.
	V9 = 9
	// V10 adds all other kinds of state records.
	V10 = 10
	// LastAutomatic is the highest format that rises as soon as a feature needs it. Higher formats wait until the upgrade is finished.
	LastAutomatic = V4
	// Current is the highest format that this binary understands.
	Current = V10
)

// Reported returns the format in an optional field of a request or response, which is 0 if the sender did not set it.
func Reported(field int) int { return max(field, Base) }

// OfState returns the format that a state record needs. The first line of its content is its kind. A kind that is not named here needs
// V10, so a new kind cannot be copied into an unmarked directory by mistake.
func OfState(content []byte) int {
	kind, _, _ := bytes.Cut(content, []byte{'\n'})
	switch {
	case slices.Contains(baseKinds, string(kind)):
		return Base
	case string(kind) == "pop":
		return Pop
	case string(kind) == "tier":
		return Tier
	case slices.Contains(v4Kinds, string(kind)):
		return V4
	case string(kind) == "upgrade":
		return V5
	case slices.Contains(v6Kinds, string(kind)):
		return V6
	case slices.Contains(v8Kinds, string(kind)):
		return V8
	case slices.Contains(v9Kinds, string(kind)):
		return V9
	}
	return V10
}

var v9Kinds = []string{"rollouts", "segments"}

var v8Kinds = []string{"agreed", "deletion", "ends", "lite-subscriptions", "members", "provenance", "settings", "tails"}

var v6Kinds = []string{"subgroup", "purge"}

var v4Kinds = []string{"move", "journals", "cutover", "compacted"}

// baseKinds are the kinds of state records that every release understands or may skip.
var baseKinds = []string{"topic", "group", "mode", "offsets", "lock", "delay", "timer", "mark", "reload"}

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
