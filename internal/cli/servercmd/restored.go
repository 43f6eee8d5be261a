// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// restoredLayer returns the settings that a restore has left in a data directory. They replace the defaults of the broker.
func restoredLayer(s *settings) (config.Layer, error) {
	if staging, _ := filepath.Glob(filepath.Join(s.data, backup.StagingPrefix+"[0-9]*")); len(staging) > 0 {
		return config.Layer{}, fmt.Errorf("%s is being restored, or the restore was interrupted: let 'goddard backup restore' finish, or remove %s", s.data, backup.Leftovers(staging[0]))
	}
	if s.node.Broker == nil || !isRestored(s.data) {
		return config.Layer{}, nil
	}
	read := backup.ReadEditedSettings
	if s.node.JoinedCluster() {
		read = backup.ReadSettings
	}
	text, err := read(vfs.OS, s.data)
	if err != nil {
		return config.Layer{}, fmt.Errorf("read the restored settings: %w", err)
	}
	layer, err := config.ParseFile(filepath.Join(s.data, backup.SettingsFile), text)
	layer.Source, layer.Only = config.FromDefault, s.node.Broker
	return layer, err
}

func isRestored(data string) bool {
	_, err := os.Stat(filepath.Join(data, backup.SettingsFile))
	return err == nil
}

// restoredWithGroups reports whether a data directory was restored with several broker groups. Only a cluster runs them, so a single server
// becomes a cluster of its own.
func restoredWithGroups(data string) bool {
	entries, _ := os.ReadDir(data)
	return isRestored(data) && slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.IsDir() && strings.HasPrefix(e.Name(), "store-") })
}
