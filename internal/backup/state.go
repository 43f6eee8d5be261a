// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// statePath matches the paths that state files can have. A restore writes no others.
var statePath = regexp.MustCompile(`^(config/)?\w+\.(json|bin)$`)

// unpack decodes the part protocol.BackupState of a snapshot. It returns the files by their paths in the store.
func unpack(packed []byte) (files map[string][]byte, contents *protocol.BackupContents, err error) {
	files = map[string][]byte{}
	for r, left := tar.NewReader(bytes.NewReader(packed)), int64(len(packed)); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, nil, err
		}
		if left -= h.Size; !statePath.MatchString(h.Name) || h.Typeflag != tar.TypeReg || left < 0 {
			return nil, nil, fmt.Errorf("%.100q is no state file", h.Name)
		}
		if files[h.Name], err = io.ReadAll(r); err != nil {
			return nil, nil, err
		}
	}
	contents = new(protocol.BackupContents)
	if err := json.Unmarshal(files[protocol.BackupContentsFile], contents); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", protocol.BackupContentsFile, err)
	}
	delete(files, protocol.BackupContentsFile)
	return files, contents, nil
}
