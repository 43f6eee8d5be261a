// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Summary describes the backup.
func (m *Manifest) Summary() protocol.BackupSummary {
	s := protocol.BackupSummary{ID: m.ID(), Began: m.Began, Bytes: m.Bytes(), Complete: m.Complete(), SecretKeys: "left out"}
	if m.SecretCount == 0 && !m.HasCA {
		s.SecretKeys = "none"
	} else if m.Secrets != nil && !m.KeysLeftOut {
		s.SecretKeys = "encrypted"
	}
	return s
}

// Newest describes at most limit backups of a cluster, the newest first. It skips manifests that are damaged, from the future or in a cold storage class.
// Old backups have no ids, and count by their name.
func Newest(ctx context.Context, a *archive.Archive, cluster Identity, limit int) (newest []protocol.BackupSummary, err error) {
	list, err := names(ctx, a)
	if err != nil && !errors.Is(err, archive.ErrNoArchive) {
		return nil, err
	}
	for _, l := range slices.Backward(list) {
		if len(newest) == limit {
			break
		}
		if err := l.load(ctx, a); err != nil && !errors.Is(err, archive.ErrCold) {
			return nil, err
		}
		if m := l.Manifest; m != nil && !m.fromFuture(a.Now()) && (cluster.replacedBy(m) || m.Cluster == cluster.name && !m.Identity().known()) {
			newest = append(newest, m.Summary())
		}
	}
	return newest, nil
}
