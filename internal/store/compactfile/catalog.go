// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compactfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Names in a store.
const (
	DirName     = "compacted"
	CatalogName = "compacted.json" // in the config directory
)

// Queue is the entry of a queue in the catalog.
type Queue struct {
	Topic string `json:"topic"`
	ID    int32  `json:"queueId"`
	// CreatedAt is a physical offset. If the topic was created there or later, the entry belongs to a deleted topic of the same name.
	CreatedAt int64     `json:"createdAt"`
	Next      int64     `json:"next"`  // the log is not needed for the queue offsets below
	Clean     int64     `json:"clean"` // below this queue offset, each key has at most one message
	Segments  []Segment `json:"segments"`
}

// Segment is the entry of a segment in the catalog.
type Segment struct {
	Name        string `json:"name"`
	Size        int64  `json:"size"` // of the file
	RecordBytes int64  `json:"recordBytes"`
	Count       int64  `json:"count"`
	Last        int64  `json:"last"` // queue offset of the last message
	MinPhysical int64  `json:"minPhysical"`
	MaxPhysical int64  `json:"maxPhysical"`
	Oldest      int64  `json:"oldest"` // store times, ms
	Newest      int64  `json:"newest"`
	Damaged     bool   `json:"damaged,omitempty"`
}

type catalog struct {
	Queues []*Queue `json:"queues"`
}

// EncodeCatalog returns the content of the catalog file.
func EncodeCatalog(queues []*Queue) []byte {
	content, _ := json.Marshal(catalog{queues}) // numbers and strings cannot fail
	return content
}

// DecodeCatalog decodes and checks the result of EncodeCatalog.
func DecodeCatalog(content []byte) ([]*Queue, error) {
	var c catalog
	if err := json.Unmarshal(content, &c); err != nil {
		return nil, err
	}
	for _, q := range c.Queues {
		if q == nil || q.Clean < 0 || q.Next < q.Clean {
			return nil, errors.New("a queue has invalid offsets")
		}
		last := int64(-1)
		for _, s := range q.Segments {
			if !ValidName(s.Name) || s.RecordBytes <= 0 || s.Size <= s.RecordBytes || s.Size > maxFileBytes || s.Last <= last || s.Last >= q.Next {
				return nil, fmt.Errorf("segment %.40q of topic %.255q is invalid", s.Name, q.Topic)
			}
			last = s.Last
		}
	}
	return c.Queues, nil
}

// ValidName reports whether a segment can have a name.
func ValidName(name string) bool {
	return len(name) == 2*hashBytes && strings.Trim(name, "0123456789abcdef") == ""
}

// Files are the files of compacted topics in the store with the directory Root.
type Files struct {
	FS   vfs.FS
	Root string
}

// Dir returns the directory of the segments.
func (f Files) Dir() string { return filepath.Join(f.Root, DirName) }

// Path returns the path of a segment.
func (f Files) Path(name string) string { return filepath.Join(f.Root, DirName, name) }

// CatalogPath returns the path of the catalog.
func (f Files) CatalogPath() string { return filepath.Join(f.Root, "config", CatalogName) }

// ReadCatalog returns the queues in the catalog. A store without a catalog has none.
func (f Files) ReadCatalog() (queues []*Queue, err error) {
	content, err := vfs.ReadFile(f.FS, f.CatalogPath())
	if err == nil {
		queues, err = DecodeCatalog(content)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", f.CatalogPath(), err)
	}
	return queues, nil
}
