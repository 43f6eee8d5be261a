// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package coordinate

import (
	"log/slog"

	"github.com/goddard-mq/goddard/internal/broker/state/statemap"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// Log writes the state records of a master. They need data format 10.
type Log interface {
	statemap.Log
	// Start returns nil if Record writes from now on. It may block.
	Start() error
	// Wait blocks until the records so far are committed like messages.
	Wait() error
}

// Storage holds the dependencies of the tables of this package.
type Storage struct {
	Logger *slog.Logger
	FS     vfs.FS
	Dir    string // the config directory
	Log    Log
}

func openTable[V any](s Storage, name, kind string, size func(*V) int) *statemap.Map[V] {
	return statemap.Open(statemap.Options[V]{Name: name, Kind: kind, Size: size, Logger: s.Logger, FS: s.FS, Dir: s.Dir, Log: s.Log})
}
