// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	wire "github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// sites is a scenario with two single servers. East begins as the source, and west is not started.
type sites struct {
	*world
	east, west *server
	options    map[*server]func(*node.Config) // for the next start
}

func twoSites(t *testing.T, script func(*sites)) { twoSitesWith(t, "single", script) }

// twoSitesWith is like twoSites, with a shape and a list of features.
func twoSitesWith(t *testing.T, list string, script func(*sites)) {
	scenario(t, list, func(w *world) {
		s := &sites{world: w, east: w.servers()[0], west: &server{w: w, Machine: w.network.NewMachine("127.77.2.1")}, options: map[*server]func(*node.Config){}}
		w.standby = []*server{s.west}
		maps.Copy(w.settings, map[string]string{"tieredUploadDelay": "1000", "cleanResourceInterval": "1000", "deleteCommitLogFilesInterval": "0"})
		w.configureNextStarts(func(at *server, c *node.Config) {
			configureMirror(at, c)
			if c.Broker.Tier.URL = tierOf(at); s.options[at] != nil {
				s.options[at](c)
			}
		})
		s.east.stop()
		s.east.start()
		w.awaitHealth()
		script(s)
	})
}

func tierOf(s *server) string { return tierURL + "-" + s.Host }

// startAsMirror starts a server with --mirror.
func (s *sites) startAsMirror(at, of *server) {
	at.source, at.join = []string{of.addr()}, []string{at.addr()}
	at.start()
}

// use makes a site the one of the clients, and the other one that of the commands for mirrors.
func (s *sites) use(site, other *server) {
	s.mu.Lock()
	s.members, s.standby = []*server{site}, []*server{other}
	s.mu.Unlock()
	s.connectOperator()
}

// fill sends messages of 4 KB that do not shrink, with different keys, and gives uploads and retention some time.
func (s *sites) fill(name string, count int) {
	p, err := client.NewProducer(s.clientOptions())
	s.must(err)
	defer func() { _ = p.Close() }()
	random := rand.NewChaCha8([32]byte{})
	for range count {
		body := make([]byte, 4000)
		_, _ = random.Read(body)
		s.must(errOf(p.Send(s.ctx, &client.Message{Topic: name, Keys: []string{fmt.Sprint(time.Now().UnixNano())}, Body: body})))
	}
	s.sleep(6 * time.Second)
}

func (s *sites) has(name string, want int) {
	s.eventually("topic "+name+" is complete", func() error {
		all, err := s.readTopic(s.ctx, name)
		if err == nil && len(all) != want {
			err = fmt.Errorf("it has %d of %d messages", len(all), want)
		}
		return err
	})
}

// await returns the status of a site when that meets a condition.
func (s *sites) await(at *server, what string, met func(protocol.MirrorGroup) bool) (g protocol.MirrorGroup) {
	s.eventually(at.Host+" "+what, func() error {
		status, err := s.askMirror(at, protocol.GetMirrorStatus, protocol.LeadMirrorHeader{})
		if err != nil || len(status.Groups) == 0 || !met(status.Groups[0]) {
			return errors.Join(err, fmt.Errorf("%+v", status))
		}
		g = status.Groups[0]
		return nil
	})
	return g
}

func (s *sites) move(accepted ...string) error {
	return s.command(patience, func(ctx context.Context, site *clusteradmin.MirrorSite, _ *admin.Conn) error {
		c := s.cutoverOf(site)
		c.Accepted = accepted
		return c.Run(ctx)
	})
}

func (s *sites) force() {
	s.must(s.command(patience, func(ctx context.Context, site *clusteradmin.MirrorSite, _ *admin.Conn) error { return site.Force(ctx) }))
}

func (s *sites) awaitFirstFileRemoved(at *server) {
	s.eventually(at.Host+" removes a log file", func() error {
		if _, err := at.Disk.Stat(filepath.Join(dataDir, "store", "commitlog", "00000000000000000000")); err == nil {
			return errors.New("the first one exists")
		}
		return nil
	})
}

func TestMirrorKeepsTieredMessagesWhileItsArchiveIsDown(t *testing.T) {
	twoSites(t, func(s *sites) {
		objects := virtual.NewObjectStore()
		objects.SetFailing(1)
		s.options[s.west] = func(c *node.Config) {
			c.Env.Buckets = func(url string) archive.Bucket { return objects.Bucket(url, s.west.Process) }
		}
		s.createTiered("events")
		s.startAsMirror(s.west, s.east)
		s.awaitMirror()
		s.fill("events", 50)
		s.awaitFirstFileRemoved(s.east)
		s.await(s.west, "shows the objects as lag", func(g protocol.MirrorGroup) bool {
			return g.State == protocol.MirrorCopying && g.LagBytes > 50*4000 && g.LagMillis > 5000
		})
		s.refused(s.move(protocol.LackTiered), "tiered objects are not copied")
		s.fill("events", 1) // the source is not fenced
		s.east.kill()
		s.force()
		s.west.kill()
		s.west.start()
		objects.SetFailing(0)
		s.use(s.west, s.east)
		s.awaitFirstFileRemoved(s.west)
		s.has("events", 51)
	})
}

func TestMirrorAppliesItsOwnLimitOfSize(t *testing.T) {
	// With holdUnreadMessages, a mirror keeps a log file until its source has decided about it, or its disk is full.
	twoSitesWith(t, "single,rocketmq-values", func(s *sites) {
		s.options[s.west] = func(c *node.Config) { c.Broker.Store.Retention.ReservedBytes = 200_000 }
		s.createTopic(topic{name: "events"})
		s.startAsMirror(s.west, s.east)
		s.awaitMirror()
		s.fill("events", 80)
		s.awaitFirstFileRemoved(s.west)
		s.await(s.west, "names what only the source has", func(g protocol.MirrorGroup) bool {
			return g.State == protocol.MirrorFollowing && strings.Contains(fmt.Sprint(g.Lacks), "of topic events")
		})
		s.refused(s.move(), "--accept-loss queues")
		s.must(s.move(protocol.LackQueues))
	})
}

func TestFullMirrorNamesTheTimedMessagesThatItLacks(t *testing.T) {
	twoSites(t, func(s *sites) {
		s.createTopic(topic{name: "events"})
		p, err := client.NewProducer(s.clientOptions())
		s.must(err)
		due := client.At(time.Now().Add(time.Hour))
		for range 400 {
			s.must(errOf(p.Send(s.ctx, &client.Message{Topic: "events", Body: make([]byte, 4000), Delivery: due})))
		}
		s.must(p.Close())
		s.startAsMirror(s.west, s.east)
		s.awaitMirror()
		s.west.Disk.SetCapacity(s.west.Disk.UsedBytes() * 105 / 100)
		s.awaitFirstFileRemoved(s.west)
		s.west.Disk.SetCapacity(-1)
		s.sleep(5 * time.Second)
		s.refused(s.move(), "has not delivered yet")
		s.must(s.move(protocol.LackQueues))
	})
}

// The disk fills while clients are redirected, so only the second check can notice.
func TestCutoverChecksTheCopyBeforeTheFence(t *testing.T) {
	twoSites(t, func(s *sites) {
		s.createTopic(topic{name: "events"})
		s.fill("events", 200)
		s.settings["cleanFileForciblyEnable"] = "false" // the mirror would make room
		s.startAsMirror(s.west, s.east)
		s.awaitMirror()
		together(func() { s.refused(s.move(), "% full") }, func() {
			s.await(s.west, "forwards", func(g protocol.MirrorGroup) bool { return g.Forwarding })
			s.west.Disk.SetCapacity(s.west.Disk.UsedBytes() * 108 / 100)
		})
		s.fill("events", 1)
		s.west.Disk.SetCapacity(-1)
		s.must(s.move())
		s.use(s.west, s.east)
		s.has("events", 201)
	})
}

func TestDrillDeletesNothingInTheArchiveOfTheSource(t *testing.T) {
	twoSites(t, func(s *sites) {
		s.options[s.west] = func(c *node.Config) { // nothing in its URL shows that
			buckets := c.Env.Buckets
			c.Env.Buckets = func(string) archive.Bucket { return buckets(tierOf(s.east)) }
		}
		s.createTiered("events")
		s.fill("events", 50)
		s.awaitFirstFileRemoved(s.east)
		s.startAsMirror(s.west, s.east)
		s.await(s.west, "names the owner", func(g protocol.MirrorGroup) bool { return strings.Contains(g.Reason, "belongs to another cluster") })
		s.force()
		s.use(s.west, s.east)
		s.do("delete the topic", func() error { return errOf(topicadmin.DeleteTopic(s.ctx, s.admin(), everywhere, "events")) })
		s.sleep(20 * time.Second)
		s.use(s.east, s.west)
		s.has("events", 50)
	})
}

func TestReturningSiteSavesMessagesThatHaveLeftItsLog(t *testing.T) {
	for name, suffix := range map[string]string{"same archive": "", "new archive": "-new"} {
		t.Run(name, func(t *testing.T) { twoSites(t, func(s *sites) { s.returnWithTail(tierOf(s.east) + suffix) }) })
	}
}

func (s *sites) returnWithTail(url string) {
	s.createTiered("events")
	s.createTopic(topic{name: "prices", attributes: map[string]string{protocol.AttrCleanupPolicy: protocol.CleanupCompaction}})
	s.fill("events", 5)
	s.startAsMirror(s.west, s.east)
	s.awaitMirror()
	heal := s.cutFromSource(s.west)
	s.setBrokers("fileReservedBytes", "200000")
	s.fill("prices", 7)
	s.fill("events", 80)
	s.awaitFirstFileRemoved(s.east)
	s.east.kill()
	s.force()
	heal()
	s.use(s.west, s.east)
	s.fill("events", 3)
	s.options[s.east] = func(c *node.Config) { c.Broker.Tier.URL = url }
	s.startAsMirror(s.east, s.west)
	s.awaitMirror()
	saved := map[string]int{}
	for _, path := range filesBelow(s.east.Disk, filepath.Join(dataDir, "store", "truncated")) {
		content, err := vfs.ReadFile(s.east.Disk, path)
		s.must(err)
		begin, _ := strconv.Atoi(filepath.Base(path))
		var r wire.Record
		for at := 0; at < len(content); at += int(r.Size) {
			if s.must(errOf(wire.DecodeRecord(content[at:], &r, true))); r.PhysicalOffset == int64(begin+at) {
				saved[string(r.Topic)]++
			}
		}
	}
	if saved["events"] != 80 || saved["prices"] != 7 {
		s.failf("the saved tail has %v", saved)
	}
}

// reverse makes west the production site, which keeps --mirror, and east its mirror.
func (s *sites) reverse() {
	s.createTopic(topic{name: "orders"})
	s.fill("orders", 2)
	s.startAsMirror(s.west, s.east)
	s.awaitMirror()
	s.must(s.move())
	s.hasNoConflict(s.west)
	s.east.stop()
	s.use(s.west, s.east)
	s.startAsMirror(s.east, s.west)
	s.awaitMirror()
	s.hasNoConflict(s.west)
}

func (s *sites) hasNoConflict(at *server) {
	s.sleep(7 * time.Second)
	if g := s.await(at, "responds", func(protocol.MirrorGroup) bool { return true }); g.Conflict != "" {
		s.failf("%s reports: %s", at, g.Conflict)
	}
}

func hasConflict(g protocol.MirrorGroup) bool { return g.Leads && g.Conflict != "" }

func TestKeptMirrorFlag(t *testing.T) {
	for name, beforeReturn := range map[string]func(*sites){
		"the site was down at the promotion": func(s *sites) {
			s.east.Wall.Set(-time.Hour, 0)
			s.west.kill()
			s.force()
		},
		"the site is fenced": func(s *sites) {
			s.must(s.move())
			s.hasNoConflict(s.west)
			s.west.stop()
		},
		"after a drill, only a new flag demotes": func(s *sites) {
			s.east.Wall.Set(time.Hour, 0)
			s.force()
			s.await(s.west, "sees the drill", hasConflict)
			s.west.kill()
			s.west.start()
			s.await(s.west, "goes on", hasConflict)
			s.west.stop()
			s.west.source = nil
			s.west.start()
			s.awaitHealth()
			s.west.stop()
		},
		"the promoted site was silent at the start": func(s *sites) {
			s.west.kill()
			s.force()
			heal := s.cutFromSource(s.west)
			s.west.start()
			s.sleep(4 * time.Second)
			heal()
			s.await(s.east, "names the conflict", hasConflict)
			_, id, _ := strings.Cut(s.await(s.west, "names the conflict", hasConflict).Conflict, "--mirror-demote ")
			s.options[s.west] = func(c *node.Config) { c.Mirror.Demote = strings.TrimSuffix(id, "'") }
			s.west.stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			twoSites(t, func(s *sites) {
				s.reverse()
				beforeReturn(s)
				s.startAsMirror(s.west, s.east)
				s.await(s.west, "is the mirror again", func(g protocol.MirrorGroup) bool { return g.State == protocol.MirrorFollowing })
				s.hasNoConflict(s.east)
			})
		})
	}
}
