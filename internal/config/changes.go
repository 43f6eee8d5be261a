// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/text/textfile"
)

const changesHeader = "# Settings changed by requests while the server was running. They override the configuration file. To discard a\n" +
	"# change, stop the server and remove its line.\n"

// SaveChanges writes settings that were changed at run time to the file at path, for LoadChanges at the next start. It
// replaces older values of the same keys, and removes the keys in discarded. Calls for the same path must not run at
// the same time.
//
// RocketMQ rewrites the whole configuration file instead: comments are lost, and the defaults of that version become
// explicit settings.
func SaveChanges(fsys vfs.FS, path string, changes []KV, discarded ...string) error {
	// Load moves a damaged file aside, so that it does not become the backup.
	return saveChanges(fsys, path, changes, statefile.Load, writeTwice, discarded...)
}

// changesReader reads a file of changes as statefile.Load does.
type changesReader func(fsys vfs.FS, path string, decode func([]byte) error) (from string, err error)

// changesWriter replaces a file of changes.
type changesWriter func(fsys vfs.FS, path string, content []byte) error

func saveChanges(
	fsys vfs.FS, path string, changes []KV, read changesReader, write changesWriter, discarded ...string,
) error {
	layer, err := readChanges(fsys, path, read)
	if err != nil {
		return err
	}
	values := map[string]string{}
	for _, s := range layer.Settings {
		values[s.Key] = s.Value
	}
	for _, key := range discarded {
		delete(values, key)
	}
	for _, kv := range changes {
		values[kv.Key] = WithoutUnit(kv.Key, kv.Value)
	}
	all := make([]KV, 0, len(values))
	for key, value := range values {
		all = append(all, KV{key, value})
	}
	slices.SortFunc(all, func(a, b KV) int { return cmp.Compare(a.Key, b.Key) })
	if err := vfs.CreateDir(fsys, filepath.Dir(path)); err != nil {
		return fmt.Errorf("save changed settings: %w", err)
	}
	if private, ok := vfs.WithPrivateFiles(fsys); ok && slices.ContainsFunc(all, HasSecret) {
		fsys = private
		_ = os.Chmod(path, 0o600) // the file becomes the backup
	}
	content := []byte(changesHeader + FormatProperties(all))
	if err := write(fsys, path, content); err != nil {
		return fmt.Errorf("save changed settings: %w", err)
	}
	return nil
}

// writeTwice writes a file of changes and its backup.
func writeTwice(fsys vfs.FS, path string, content []byte) error {
	if err := statefile.Write(fsys, path, content); err != nil {
		return err
	}
	// The second write puts the change into the backup, too. There is no journal, and a lost file must not undo, for example, a longer
	// retention time. The change is saved even if this fails.
	_ = statefile.Write(fsys, path, content)
	return nil
}

// LoadChanges reads the settings that SaveChanges wrote; none if there is no file. It changes nothing on disk, because
// another process may own the file.
func LoadChanges(fsys vfs.FS, path string) (Layer, error) {
	return readChanges(fsys, path, readSealed)
}

func readChanges(fsys vfs.FS, path string, read changesReader) (Layer, error) {
	layer := Layer{Source: FromRequest}
	var properties []Property
	var lines keyLines
	from, err := read(fsys, path, func(file []byte) (err error) {
		lines = linesOf(file)
		properties, err = decodeProperties(file)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return layer, nil
	}
	if err != nil {
		return layer, fmt.Errorf("read changed settings: %w", err)
	}
	if from != path {
		layer.Warnings = append(layer.Warnings, path+" is damaged or missing, so its backup is used")
	}
	for _, p := range properties {
		layer.Add(lines.place(from, p.Key), p.Key, p.Value)
	}
	return layer, nil
}

// decodeProperties parses a file in any encoding that an editor may have chosen.
func decodeProperties(file []byte) ([]Property, error) {
	text, err := textfile.Decode(file)
	if err != nil {
		return nil, err
	}
	return ParseProperties(text)
}
