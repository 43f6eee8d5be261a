// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// Options says how a file is read.
type Options struct {
	// Namespace makes the file that of one team, unless it is "". The file must not name another namespace.
	Namespace string
	// OptionalKeys treats a user whose key file is missing or unusable like one for whom the file names no key.
	OptionalKeys bool
}

// ReadFile reads and parses a file, and the key files of its users. Mistakes in the content are Faults.
func ReadFile(path string, o Options) (*File, error) {
	in, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	return Read(in, path, o)
}

// Read is like ReadFile for a file that is open. Key files are relative to the directory of path.
func Read(in io.Reader, path string, o Options) (*File, error) {
	text, err := textfile.ReadAll(in)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	f, err := parseIn(text, o.Namespace)
	if err != nil {
		return nil, err
	}
	return f, f.readKeys(filepath.Dir(path), o.OptionalKeys)
}
