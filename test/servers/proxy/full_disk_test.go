// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package proxy_test

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// smallDisk is a disk of 1,000 KiB. It is half full, or 92 % full once full is set.
type smallDisk struct {
	vfs.FS
	full atomic.Bool
}

func (d *smallDisk) Usage(string) (vfs.Usage, error) {
	free := int64(500 << 10)
	if d.full.Load() {
		free = 80 << 10
	}
	return vfs.Usage{Total: 1000 << 10, Free: free, Available: free}, nil
}

func TestFullDiskNamesTheGroupThatHoldsTheLog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		disk := &smallDisk{FS: testenv.Unsynced}
		r := start(t, options{disk: disk, broker: func(c *broker.Config) {
			c.Store.LogFileBytes, c.Store.Retention.HoldUnread = 64<<10, true
			// The upgrade of this directory is not finished, so the messages cannot move.
			dir := filepath.Join(c.Store.Root, "config")
			must(t, vfs.CreateDir(disk, dir))
			must(t, statefile.Write(disk, filepath.Join(dir, "topics.json"), []byte(`{"topicConfigTable":{},"dataVersion":{"counter":1,"timestamp":1}}`)))
			must(t, dataformat.Mark(disk, c.Store.Root, dataformat.Reversible))
		}})
		r.topic("orders", 1, "NORMAL")
		c := r.connect()
		c.begin("orders")
		for range 5 {
			c.send(newMessage("orders", strings.Repeat("x", 40<<10)))
		}
		disk.full.Store(true)
		time.Sleep(15 * time.Second)
		status := c.trySend(newMessage("orders", "refused")).Status
		if status.Code == pb.Code_OK || !strings.Contains(status.Message, "5 unread messages in topic orders: let the group") {
			t.Errorf("the send has the status %v", status)
		}
		for _, m := range c.take(5, receiveOf("orders", time.Hour)) {
			expect(t, pb.Code_OK, c.ack("orders", handleOf(m)))
		}
	})
}

func TestBacklogRefusesOnlyItsTopicAndAtOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		disk := faultfs.NewDisk()
		disk.SetCapacity(4 << 20)
		r := start(t, options{disk: disk, broker: func(c *broker.Config) {
			c.Store.LogFileBytes = 64 << 10
			c.Store.Files.AheadBytes = 4096
			c.Store.Index.Enable = false
			c.Store.CompressAfter = -time.Second // The bodies would shrink to nothing.
			c.Store.Retention.HoldUnread = true
			c.Store.Retention.Interval = time.Second
			c.Store.Retention.LogPause = 0
		}})
		r.topic("orders", 1, "NORMAL")
		r.topic("clicks", 1, "NORMAL")
		c := r.connect()
		c.begin("orders")
		for range 200 {
			c.trySend(newMessage("orders", strings.Repeat("x", 20<<10)))
			time.Sleep(200 * time.Millisecond)
		}
		began := time.Now()
		status := c.trySend(newMessage("orders", "refused")).Status
		if took := time.Since(began); took > time.Second || !strings.Contains(status.Message, "'goddard offset release orders'") {
			t.Errorf("after %v, the send has the status %v", took, status)
		}
		c.send(newMessage("clicks", "accepted"))
	})
}
