// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"time"

	"github.com/goddard-mq/goddard/internal/config/fault"
	"github.com/goddard-mq/goddard/internal/disk/archive"
)

// BackupConfig holds the settings of scheduled backups, which the process of the broker makes (package backup/schedule). The keys are
// Goddard's own. No request may decide where a backup goes, or make a server delete backups.
type BackupConfig struct {
	URL      string        `rmq:"backupURL,restart,fixed"` // "": none are made
	Interval time.Duration `rmq:"backupInterval,ms,min=100,restart,fixed"`
	Keep     int32         `rmq:"backupKeep,min=0,restart,fixed"` // 0: all
	KeyFile  string        `rmq:"backupKeyFile,restart,fixed"`
}

// Validate returns an error if the URL is invalid.
func (c *BackupConfig) Validate() error {
	if c.URL == "" {
		return nil
	}
	if _, err := archive.Parse(c.URL); err != nil {
		return fault.Of("backupURL").Errorf("backupURL: %w", err)
	}
	return nil
}
