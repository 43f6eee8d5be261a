// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/retain"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// awaitFinding waits until a group has a finding that needs a person, with a text in its cause.
func (w *world) awaitFinding(kind findings.Kind, group, text string) {
	w.eventually(fmt.Sprintf("group %s has the finding %s", group, kind), func() error {
		list := w.status()
		if !slices.ContainsFunc(findings.Of(list, kind), func(f findings.Finding) bool { return f.Subject == group && strings.Contains(f.Cause, text) }) {
			return fmt.Errorf("%q is not in %+v", text, list)
		}
		return nil
	})
}

// The only copy of a backlog is in segments, which another program deletes.
func TestLostBacklogHasAFinding(t *testing.T) {
	settings := map[string]string{"fileReservedBytes": "500000", "cleanResourceInterval": "1000", "holdUnreadMessages": "true"}
	scenarioWith(t, "single", settings, func(w *world) {
		s, orders, filler := w.servers()[0], w.createTopic(topic{name: "orders"}), w.createTopic(topic{name: "filler"})
		w.createGroup("billing", orders)
		p, err := client.NewProducer(w.clientOptions(), client.CompressOver(1<<20))
		w.must(err)
		defer func() { _ = p.Close() }()
		for range 20 {
			w.must(w.send(w.ctx, p, w.model.newMessage(orders, "", 0)))
		}
		plan, err := groupadmin.PlanReset(w.ctx, w.admin(), everywhere, "billing", "orders", nil, groupadmin.Position{Offset: new(int64(5))})
		w.must(err)
		w.must(errOf(groupadmin.SetOffsets(w.ctx, w.admin(), plan)))
		for range 100 {
			w.must(errOf(p.Send(w.ctx, &client.Message{Topic: filler.name, Body: make([]byte, 12000)})))
		}
		w.sleep(30 * time.Second)
		checkSegments(w)
		if lost := findings.Of(w.status(), findings.MessagesLost); len(lost) > 0 {
			w.failf("nothing is lost yet, but there is %+v", lost)
		}
		dir := filepath.Join(dataDir, "store", retain.Dir)
		entries, err := s.Disk.ReadDir(dir)
		w.must(err)
		for _, e := range entries {
			w.must(s.Disk.Remove(filepath.Join(dir, e.Name())))
		}
		const text = "topic orders: 15."
		w.awaitFinding(findings.MessagesLost, "billing", text)
		s.kill()
		s.start()
		w.awaitHealth()
		w.awaitFinding(findings.MessagesLost, "billing", text)
	})
}

// The only copy of an unread message in the log has a flipped bit, and a reader skips it.
func TestDamagedMessageHasAFinding(t *testing.T) {
	scenario(t, "single", func(w *world) {
		s, orders := w.servers()[0], w.createTopic(topic{name: "orders"})
		w.createGroup("billing", orders)
		p, err := client.NewProducer(w.clientOptions())
		w.must(err)
		defer func() { _ = p.Close() }()
		const victim = "the body that is damaged"
		for _, body := range []string{"first", victim, "last"} {
			w.must(errOf(p.Send(w.ctx, &client.Message{Topic: orders.name, Body: []byte(body)})))
		}
		plan, err := groupadmin.PlanReset(w.ctx, w.admin(), everywhere, "billing", "orders", nil, groupadmin.Position{Offset: new(int64(0))})
		w.must(err)
		w.must(errOf(groupadmin.SetOffsets(w.ctx, w.admin(), plan)))
		s.stop()
		s.start() // The messages are now only on the disk.
		w.awaitHealth()
		name := filepath.Join(dataDir, "store", "commitlog", segment.Name(0))
		content, err := vfs.ReadFile(s.Disk, name)
		w.must(err)
		file, err := s.Disk.Open(name, os.O_RDWR)
		w.must(err)
		_, err = file.WriteAt([]byte("T"), int64(bytes.Index(content, []byte(victim))))
		w.must(errors.Join(err, file.Close()))
		for range 2 {
			_, _ = w.readTopic(w.ctx, orders.name)
		}
		w.awaitFinding(findings.MessagesLost, "billing", "topic orders: 1.")
	})
}

// A connected group cannot read the new messages of its topic.
func TestStrandedMessagesHaveAFinding(t *testing.T) {
	scenario(t, "single,normal", func(w *world) {
		w.sleep(10 * time.Second)
		stranded := w.allTopics()[slices.IndexFunc(w.allTopics(), func(t *topic) bool { return len(t.groups) > 0 })]
		setPerm := func(perm int32) {
			c := stranded.config()
			c.Perm = perm
			w.must(errOf(topicadmin.SetTopic(w.ctx, w.admin(), everywhere, c)))
		}
		setPerm(protocol.PermWrite)
		w.awaitFinding(protocol.FaultHiddenMessages, stranded.groups[0].name, "write-only")
		setPerm(protocol.PermReadWrite)
		w.awaitConsumers()
		w.judgeStatus()
	})
}
