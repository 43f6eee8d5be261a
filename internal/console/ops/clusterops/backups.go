// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"context"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/console/api"
)

// backupsPage shows the scheduled backups of a cluster.
type backupsPage struct {
	Archives []clusteradmin.BackupArchive `json:"archives" doc:"backup archives, one for each backupURL setting of the servers, each with its newest 50 backups"`
}

func ListBackups(ctx context.Context, c *api.Call, _ *api.None) (*backupsPage, error) {
	archives, err := clusteradmin.BackupArchives(ctx, c.Admin, c.Target)
	if err = c.Partial(err); err != nil {
		return nil, err
	}
	var silent []string
	for _, b := range brokerRows(c) {
		if !b.Up {
			silent = append(silent, b.Address)
		}
	}
	if len(silent) > 0 {
		c.Warnings = append(c.Warnings, c.Say("Data is missing here, because these brokers do not respond: %s.", admin.FirstOf(silent)))
	}
	return &backupsPage{archives}, nil
}
