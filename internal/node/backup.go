// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/backup/schedule"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// newScheduler returns nil if the process makes no backups.
func (c *Config) newScheduler(log *slog.Logger, now func() time.Time) (*schedule.Scheduler, error) {
	if c.Broker == nil || c.Broker.Backup.URL == "" {
		return nil, nil
	}
	b := c.Broker.Backup
	to, err := c.Env.Archive(b.URL)
	if err != nil {
		return nil, fmt.Errorf("backupURL: %w", err)
	}
	to.Now = now
	to.OnStall(func(text string) { log.Warn("a request of a scheduled backup has stalled", "err", text) })
	return schedule.New(schedule.Config{
		Cluster:        c.Broker.Identity.Cluster,
		Archive:        to,
		Interval:       b.Interval,
		Keep:           b.Keep,
		KeyFile:        b.KeyFile,
		ClusterKeyFile: c.ClusterKey.File,
		Logger:         log,
	})
}

// openBackups checks the settings of scheduled backups, before any port is served.
func (n *node) openBackups() (err error) {
	if n.backups, err = n.cfg.newScheduler(n.log, n.now); err == nil && n.cfg.Broker != nil {
		n.registry.MustRegister(schedule.Metrics(n.backups, n.cfg.Broker.Identity.Cluster)...)
	}
	return err
}

func (n *node) startBackups(context.Context) error {
	if n.backups == nil {
		return nil
	}
	a, err := admin.New(admin.Config{
		NameServers: n.cfg.Broker.Names.Addrs, Credentials: n.users.Guard().Credentials(), Server: true,
		Timeout: time.Minute, // a snapshot waits for the replicas, and the responses are large
		Dial: n.backupCompression().Dialer(func(ctx context.Context, addr string) (net.Conn, error) {
			return n.key.Dial(ctx, n.local.reach(addr))
		}),
	})
	if err != nil {
		return fmt.Errorf("backupURL needs the name servers of the cluster: %w", err)
	}
	n.backups.SetCluster(n.cfg.Broker.Identity.Cluster)
	n.background("scheduled backups", func(ctx context.Context) error {
		defer func() { _ = a.Close() }()
		for n.mirror.Follows() && ctx.Err() == nil {
			sleep.For(ctx, time.Second) // a mirror refuses backups
		}
		// A new cluster may still be creating its groups. A server that stays unready must try, and report why it fails.
		for end := time.Now().Add(time.Minute); len(n.health.reasons()) > 0 && time.Now().Before(end) && ctx.Err() == nil; {
			sleep.For(ctx, 100*time.Millisecond)
		}
		n.backups.Run(ctx, a, n.local.nameServers)
		return nil
	})
	return nil
}

// backupRoute returns the route of GET_BACKUP_SCHEDULE.
func (n *node) backupRoute() router.Route {
	return router.Route{
		Code: protocol.GetBackupSchedule, Name: "backup schedule", Access: router.Get.On(router.Cluster),
		Handle: func(*remoting.Exchange) (*remoting.Command, error) {
			status := new(protocol.BackupSchedule)
			if n.backups != nil {
				status = n.backups.Status()
			}
			body, err := json.Marshal(status)
			return &remoting.Command{Body: body}, err
		},
	}
}
