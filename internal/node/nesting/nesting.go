// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package nesting finds a --data that points into the files of another data directory by mistake. A server would take
// such a path for an empty disk, create its files among the real ones, and replace the real server in its cluster.
// RocketMQ has no counterpart.
package nesting

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// ErrNested is the error of a new data directory that is a part of another one, or of a store.
var ErrNested = errors.New("--data points into the files of a server")

// Start describes the directories of a starting server.
type Start struct {
	FS vfs.FS
	// Data is the absolute path of the data directory.
	Data string
	// Controller is the directory of the controller's files, which need not exist.
	Controller string
	// Store is the root of the first store, or "" if the server has no broker.
	Store string
	// Joins is true if the server was told to join a cluster.
	Joins bool
	// IsStoppedMember reports whether a data directory is that of a cluster's server that does not run.
	IsStoppedMember func(dir string) bool
}

// roleDirs lists the subdirectories that a server creates in its data directory, besides those named store-GROUP.
var roleDirs = []string{"activity", "audit", "console", "controller", "events", "listeners", "metadata", "namesrv", "store"}

// Check returns ErrNested if the server must not create its files. A directory in which a server has run before is always
// accepted, wherever it is.
func (s *Start) Check() error {
	if s.exists(s.Controller, "state.json") || (s.Store != "" && s.exists(s.Store)) {
		return nil
	}
	for dir := s.Data; filepath.Dir(dir) != dir; dir = filepath.Dir(dir) {
		parent := filepath.Dir(dir)
		if s.isDataDir(parent) && s.isPartOf(parent, filepath.Base(dir)) {
			return fmt.Errorf("%w: %s is inside the data directory %s. Use --data %s, or for a new server a directory outside it",
				ErrNested, s.Data, parent, parent)
		}
	}
	if filepath.Dir(s.Store) != s.Data {
		return nil // The operator has chosen the place of the store, and may keep the other files in a store.
	}
	for dir := s.Data; filepath.Dir(dir) != dir; dir = filepath.Dir(dir) {
		if s.isStore(dir) {
			return fmt.Errorf("%w: %s is the store of a broker. To use its messages, name it with --set storePathRootDir=%s. "+
				"In any case, give --data a directory outside it", ErrNested, dir, dir)
		}
	}
	return nil
}

// isPartOf reports whether a new server must not use a subdirectory of a data directory. Any other name is free for a
// second server, unless that server could take the place of the first one in its cluster.
func (s *Start) isPartOf(data, name string) bool {
	if slices.Contains(roleDirs, name) {
		return true
	}
	if strings.HasPrefix(name, "store-") && s.isStore(filepath.Join(data, name)) {
		return true
	}
	return s.Joins && s.IsStoppedMember(data)
}

func (s *Start) isDataDir(dir string) bool {
	return s.exists(dir, "controller", "state.json") || (s.exists(dir, "metadata") && s.isStore(filepath.Join(dir, "store")))
}

func (s *Start) isStore(dir string) bool {
	return s.exists(dir, "config") && (s.exists(dir, "commitlog") || s.exists(dir, "checkpoint"))
}

func (s *Start) exists(path ...string) bool {
	_, err := s.FS.Stat(filepath.Join(path...))
	return err == nil
}
