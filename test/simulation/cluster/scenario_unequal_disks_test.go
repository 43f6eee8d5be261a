// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
)

// The master's disk has plenty of room, and nothing is unread. It removes its old files only once both followers are full.
func TestMasterRemovesFilesForFullFollowers(t *testing.T) {
	scenario(t, "one-group", func(w *world) {
		filler := w.createTopic(topic{name: "filler"})
		p, err := client.NewProducer(w.clientOptions())
		w.must(err)
		defer func() { _ = p.Close() }()
		send := func(count int) {
			for range count {
				w.eventually("a message is accepted", func() error {
					return errOf(p.Send(w.ctx, &client.Message{Topic: filler.name, Body: make([]byte, 1000)}))
				})
				w.sleep(20 * time.Millisecond)
			}
		}
		send(1000)
		master := w.serverIn("master")
		logFiles := func() []string { return filesBelow(master.Disk, filepath.Join(dataDir, "store", "commitlog")) }
		first := logFiles()[0]
		w.inject(func() {
			for _, s := range w.servers() {
				if s == master {
					continue
				}
				if logFiles()[0] != first {
					w.failf("the master has removed files although a follower has room")
				}
				s.Disk.Fill(3*s.Disk.UsedBytes(), 88)
				w.sleep(30 * time.Second)
			}
			send(2000) // This is more than the followers have room for.
			if files := logFiles(); files[0] == first || len(files) < 3 {
				w.failf("the master should have removed only its oldest files, and has %v", files)
			}
		})
	})
}
