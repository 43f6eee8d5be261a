// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ServerSchedule is the state of the scheduled backups of a server.
type ServerSchedule struct {
	Server string `json:"server"` // the address of one of its brokers
	protocol.BackupSchedule
}

// BackupSchedules returns the servers of a cluster that have a backupURL, sorted by address. With a *admin.PartialError, it returns those
// that have responded.
func BackupSchedules(ctx context.Context, a *admin.Conn, t admin.Target) (servers []ServerSchedule, err error) {
	nodes, err := a.Nodes(ctx, t)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(nodes, func(a, b admin.Node) int { return strings.Compare(a.Addr, b.Addr) })
	all, err := admin.Each("ask for the scheduled backups", nodes, func(n admin.Node) (s protocol.BackupSchedule, err error) {
		resp, err := a.Ask(ctx, n.Addr, &remoting.Command{Code: protocol.GetBackupSchedule})
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			return s, nil
		}
		if err == nil {
			err = json.Unmarshal(resp.Body, &s)
		}
		return s, err
	})
	for i, s := range all {
		if s.URL != "" && !slices.ContainsFunc(servers, func(other ServerSchedule) bool { return other.Process == s.Process }) {
			servers = append(servers, ServerSchedule{nodes[i].Addr, s})
		}
	}
	return servers, err
}

// BackupArchive is an archive with the servers that make backups to it.
type BackupArchive struct {
	URL         string    `json:"url"`
	IntervalMs  int64     `json:"intervalMs"`
	Keep        int32     `json:"keep"` // 0: all
	LastSuccess time.Time `json:"lastSuccess,omitzero"`
	// Late is set if the last success is older than two intervals and a minute, or if there is none and an attempt has failed.
	Late    bool                     `json:"late"`
	Backups []protocol.BackupSummary `json:"backups"`
	Servers []BackupServer           `json:"servers"`
}

// BackupServer is a server that can make the backups of a BackupArchive.
type BackupServer struct {
	Address  string    `json:"address"`
	Running  bool      `json:"running"`
	Error    string    `json:"error,omitempty"`
	FailedAt time.Time `json:"failedAt,omitzero"`
}

// Interval returns the time between two backups.
func (b BackupArchive) Interval() time.Duration {
	return time.Duration(b.IntervalMs) * time.Millisecond
}

// Failing reports whether an attempt has failed since the last success. A server keeps its error after another server has succeeded.
func (b BackupArchive) Failing() bool { return b.Failure() != "" }

// Failure returns the error of an attempt since the last success, or "".
func (b BackupArchive) Failure() string {
	for _, s := range b.Servers {
		if s.Error != "" && !s.FailedAt.Before(b.LastSuccess) {
			return s.Error
		}
	}
	return ""
}

// BackupArchives is like BackupSchedules, but combines the servers that have the same URL.
func BackupArchives(ctx context.Context, a *admin.Conn, t admin.Target) ([]BackupArchive, error) {
	servers, err := BackupSchedules(ctx, a, t)
	byURL, archives := map[string][]ServerSchedule{}, []BackupArchive{}
	for _, s := range servers {
		byURL[s.URL] = append(byURL[s.URL], s)
	}
	for _, url := range slices.Sorted(maps.Keys(byURL)) {
		latest := slices.MaxFunc(byURL[url], func(a, b ServerSchedule) int { return a.ListedAt.Compare(b.ListedAt) })
		b := BackupArchive{URL: url, IntervalMs: latest.IntervalMs, Keep: latest.Keep, LastSuccess: latest.LastSuccess(), Backups: append([]protocol.BackupSummary{}, latest.Backups...)}
		for _, s := range byURL[url] {
			b.Servers, b.Late = append(b.Servers, BackupServer{s.Server, s.Running, s.Error, s.FailedAt}), b.Late || s.Error != ""
		}
		if !b.LastSuccess.IsZero() {
			b.Late = time.Since(b.LastSuccess) > 2*b.Interval()+time.Minute
		}
		archives = append(archives, b)
	}
	return archives, err
}
