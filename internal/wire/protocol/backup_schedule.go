// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "time"

// GetBackupSchedule asks a broker for the BackupSchedule of its server. Goddard only.
const GetBackupSchedule int32 = 901100

// BackupSchedule is the state of the scheduled backups of a server.
type BackupSchedule struct {
	Process    string `json:"process"` // random; the same at all brokers of the server
	URL        string `json:"url"`     // "": the server makes no backups
	IntervalMs int64  `json:"intervalMs"`
	Keep       int32  `json:"keep"`
	Running    bool   `json:"running"`
	// Error is why the last attempt of this server has failed, at FailedAt; "" after a success.
	Error    string    `json:"error,omitempty"`
	FailedAt time.Time `json:"failedAt,omitzero"`
	// Backups are the newest backups of the cluster that the archive had at ListedAt, the newest first.
	Backups  []BackupSummary `json:"backups,omitempty"`
	ListedAt time.Time       `json:"listedAt,omitzero"`
}

// BackupSummary describes a backup.
type BackupSummary struct {
	ID         string    `json:"id"`
	Began      time.Time `json:"began"`
	Bytes      int64     `json:"bytes"`
	Complete   bool      `json:"complete"`   // false: it lacks messages that were damaged in the cluster
	SecretKeys string    `json:"secretKeys"` // none, encrypted or left out
}

// LastSuccess returns when the newest backup began that lacks no messages, or the zero time.
func (s *BackupSchedule) LastSuccess() time.Time {
	for _, b := range s.Backups {
		if b.Complete {
			return b.Began
		}
	}
	return time.Time{}
}
