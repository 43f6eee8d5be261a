// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
)

// The group of one topic is down. Only that topic is refused, also after a failover, and it loses nothing.
func TestBacklogStopsOnlyItsTopic(t *testing.T) {
	const diskBytes = 12 << 20
	settings := map[string]string{"cleanResourceInterval": "1000", "deleteCommitLogFilesInterval": "0"} // The log files are tiny.
	for _, c := range []struct {
		what, shape string
		largeMaster bool
	}{
		{what: "three brokers share each disk", shape: "three-groups"},
		{what: "the master has a larger disk", shape: "one-group", largeMaster: true},
	} {
		t.Run(c.what, func(t *testing.T) {
			scenarioWith(t, c.shape, settings, func(w *world) {
				for _, s := range w.servers() {
					if !c.largeMaster || s != w.serverIn("master") {
						s.Disk.SetCapacity(diskBytes)
					}
				}
				backlogStopsOnlyItsTopic(w, diskBytes)
			})
		})
	}
}

// A dead group's backlog has grown to the limit. A new master must not take it for firm, which would stop its topic, and
// cost another topic its messages.
func TestDeadGroupStopsNobodyAfterARestart(t *testing.T) {
	const diskBytes, size = 6 << 20, 12000
	settings := map[string]string{"cleanResourceInterval": "1000", "deleteCommitLogFilesInterval": "0"}
	scenarioWith(t, "one-group", settings, func(w *world) {
		for _, s := range w.servers() {
			s.Disk.SetCapacity(diskBytes)
		}
		w.model.locked(func() { w.model.shortLog = true })
		kept := w.createTopic(topic{name: "kept", attributes: map[string]string{"reserve.time": "720"}})
		busy := w.createTopic(topic{name: "busy"})
		w.pull(w.createGroup("dead", busy), succeed)
		p, err := client.NewProducer(w.clientOptions(), client.CompressOver(1<<20))
		w.must(err)
		defer func() { _ = p.Close() }()
		send := func(t *topic, bytes int) {
			for range bytes / size {
				w.sleep(250 * time.Millisecond)
				m := w.model.newMessage(t, "", 0)
				out := m.forSDK()
				out.Properties = map[string]string{"padding": strings.Repeat("x", size)}
				w.must(w.sendAs(w.ctx, p, m, out))
			}
		}
		send(busy, 8*size)
		consuming, stop := context.WithTimeout(w.ctx, 15*time.Second)
		defer stop()
		w.programs[len(w.programs)-1](consuming)
		w.setBrokers("holdUnreadMessages", "false")
		send(busy, diskBytes) // The group loses its next message.
		w.setBrokers("holdUnreadMessages", "true")
		w.sleep(2 * time.Minute)
		send(kept, diskBytes*30/100)
		send(busy, diskBytes/2)

		for _, end := range []func(*server){(*server).stop, (*server).kill} {
			w.model.disturbed(func() { w.outage(w.random("outage"), []*server{w.serverIn("master")}, end) })
			w.awaitHealth()
			send(busy, diskBytes/2)
		}
		w.must(w.auditTopic(kept))
	})
}

func backlogStopsOnlyItsTopic(w *world, diskBytes int) {
	const size = 4000
	w.model.locked(func() { w.model.shortLog = true })
	stuck, busy := w.createTopic(topic{name: "stuck"}), w.createTopic(topic{name: "busy"})
	w.pull(w.createGroup("stopped", stuck), succeed)
	p, err := client.NewProducer(w.clientOptions(), client.CompressOver(1<<20))
	w.must(err)
	defer func() { _ = p.Close() }()
	send := func(t *topic) error {
		w.sleep(80 * time.Millisecond)
		m := w.model.newMessage(t, "", 0)
		out := m.forSDK()
		out.Properties = map[string]string{"padding": strings.Repeat("x", size)}
		return w.sendAs(w.ctx, p, m, out)
	}
	for range 2 * w.shape.groups {
		w.must(send(stuck))
	}
	consuming, stop := context.WithTimeout(w.ctx, 15*time.Second)
	defer stop()
	w.programs[len(w.programs)-1](consuming)

	sent := 0
	for ; send(stuck) == nil; sent += size {
		if sent > diskBytes {
			w.failf("the disk has taken %d bytes", sent)
			return
		}
	}
	if sent < diskBytes/2 {
		w.failf("the topic is refused after %d bytes", sent)
	}
	for range diskBytes / 2 / size {
		w.must(send(busy))
	}
	w.model.disturbed(func() { w.outage(w.random("outage"), []*server{w.serverIn("master")}, (*server).kill) })
	w.awaitHealth()
	w.sleep(5 * time.Second)
	for range diskBytes / 8 / size {
		w.must(send(busy))
	}
	w.must(w.auditTopic(stuck))
}
