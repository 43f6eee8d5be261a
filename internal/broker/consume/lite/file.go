// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lite

import (
	"errors"
	"io/fs"
	"math"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// FileName is the file in the config directory that keeps the subscriptions during a planned restart. It exists only
// while the broker is stopped. Its errors are only logged, because the clients repeat their subscriptions.
const FileName = "liteSubscriptions.json"

type subscriptionFile struct {
	SavedAt       int64                `json:"savedAt"` // ms since 1970
	Subscriptions []subscriptionChange `json:"subscriptions"`
}

// Save writes the subscriptions of a broker that stops, unless there are none.
func (s *Service) Save(fsys vfs.FS, path string) {
	list, _ := s.list("", math.MaxInt)
	if len(list) == 0 {
		return
	}
	content := javajson.Marshal(&subscriptionFile{SavedAt: time.Now().UnixMilli(), Subscriptions: list}, javajson.Bare)
	if err := statefile.Write(fsys, path, content); err != nil {
		s.d.Logger.Warn("cannot save the subscriptions to lite topics; clients repeat them within 30 s", "err", err)
	}
}

// Load reads and removes the file of Save. Lead uses the subscriptions, unless they have expired.
func (s *Service) Load(fsys vfs.FS, path string) {
	var file subscriptionFile
	_, err := statefile.Load(fsys, path, func(b []byte) error { return javajson.Unmarshal(b, &file) })
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	// The file must not return after a crash, when a lite topic may belong to another client.
	err = errors.Join(err, fsys.RemoveAll(path), fsys.RemoveAll(path+".bak"), fsys.SyncDir(filepath.Dir(path)))
	if err != nil {
		s.d.Logger.Warn("cannot use the saved subscriptions to lite topics; clients repeat them within 30 s", "err", err)
	} else if time.Since(time.UnixMilli(file.SavedAt)).Abs() < clientExpiry {
		s.change(func() { s.copies.apply(file.Subscriptions) })
	}
}
