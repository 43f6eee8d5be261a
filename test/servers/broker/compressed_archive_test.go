// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// compressedChunks returns the number of compressed chunks in a backup of one group.
func compressedChunks(m *backup.Manifest) (count int) {
	for _, c := range m.Groups[0].Chunks {
		if _, compressed := archive.PlainName(c.Name); compressed {
			count++
		}
	}
	return count
}

// createWithoutChunks creates a backup that must upload only state files and metadata.
func (b *backedUp) createWithoutChunks() *backup.Manifest {
	b.Helper()
	m, p := b.create()
	if more := p.Copied.Load() - m.Groups[0].State.Size; more != 0 {
		b.Errorf("%d bytes of chunks were uploaded again", more)
	}
	return m
}

func (b *backedUp) allAreIntact(backups ...*backup.Manifest) {
	b.Helper()
	faults, err := backup.Verify(b.Context(), b.archive, backups, nil, new(backup.Progress))
	if err != nil || len(slices.Concat(faults...)) > 0 {
		b.Errorf("the check of the backups finds %v, %v", faults, err)
	}
}

func TestBackupsAreCompressedAfterTheUpgrade(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		r := startUnfinished(t, b.joins)
		q := r.newUnreadQueue(20, 4000)
		before, _ := b.create()
		if compressedChunks(before) > 0 || before.Groups[0].Format >= dataformat.V11 {
			t.Fatalf("before the upgrade is finished, the backup has %+v", before.Groups[0])
		}
		r.Probe().Format.Finish(dataformat.V11)
		first := b.createWithoutChunks()

		q.add(r, 40, 4000)
		mixed, p := b.create()
		g := mixed.Groups[0]
		if n := compressedChunks(mixed); n == 0 || n == len(g.Chunks) || g.Format != dataformat.V11 || p.Copied.Load()-g.State.Size > 16_000 {
			t.Fatalf("%d bytes were uploaded for %+v", p.Copied.Load(), g)
		}
		b.createWithoutChunks()
		restored := &running{TB: t, cfg: b.restore(mixed)}
		restored.hasFormat(r.Probe().Format.Stored())
		q.isWhole(startWith(t, restored.cfg))

		last := g.Chunks[len(g.Chunks)-1]
		r.noError(os.Truncate(filepath.Join(b.dir, last.Name), last.Size-1))
		afterCut, _ := b.create()
		b.allAreIntact(mixed, afterCut)

		r.noError(os.RemoveAll(filepath.Join(b.dir, "log")))
		q.add(r, 5, 4000)
		afterLoss, _ := b.create()
		b.allAreIntact(before, first, mixed, afterCut, afterLoss)
	})
}

func TestChunksOfAnotherEncoderAreHealed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		r := start(t, b.joins)
		q := r.newUnreadQueue(40, 4000)
		m, _ := b.create()
		chunks := m.Groups[0].Chunks
		if compressedChunks(m) != len(chunks) || len(chunks) < 2 {
			t.Fatalf("a new installation has the chunks %v", chunks)
		}
		chunks[0].Size += 20 // The other encoder was worse for one chunk, and better for the next.
		chunks[1].Size -= 20
		content, err := json.Marshal(m)
		r.noError(err)
		var manifest archive.Builder
		manifest.Reset(archive.Manifest)
		manifest.Add(content)
		for _, dir := range []string{"log", "backups"} {
			r.noError(os.RemoveAll(filepath.Join(b.dir, dir)))
		}
		_, err = b.archive.Put(t.Context(), "backups/"+m.ID()+"-", &manifest)
		r.noError(err)

		b.create()
		b.allAreIntact(m, b.createWithoutChunks())
		q.isWhole(startWith(t, b.restore(m)))
	})
}

// objectVersions returns the version in the header of each object of a topic, as digits.
func (s *tieredStore) objectVersions(r *running, topic string) (versions string) {
	for _, path := range s.objects(topic) {
		content, err := os.ReadFile(path)
		r.noError(err)
		versions += string(rune('0' + content[4]))
	}
	return versions
}

func TestTieredObjectsAreCompressedAfterTheUpgrade(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		tiers := newTieredStore(t)
		r := startUnfinished(t, smallTieredFiles)
		r.stop()
		r = startWith(t, r.cfg, tiers.use)
		topic := r.topic(tieredTopic(1))
		r.sendKeyed(topic, 1, 0, 100)
		r.untilUploaded()
		plain, _ := r.Probe().Tier.Status()
		before := tiers.objectVersions(r, topic)
		r.hasFormat(dataformat.Reversible)

		r.Probe().Format.Finish(dataformat.V11)
		r.sendKeyed(topic, 1, 100, 200)
		r.untilUploaded()
		r.hasFormat(dataformat.V11)
		all, _ := r.Probe().Tier.Status()
		after := tiers.objectVersions(r, topic)[len(before):]
		if strings.Trim(before, "1")+strings.Trim(after, "2") != "" || all.Bytes-plain.Bytes > plain.Bytes/4 {
			t.Errorf("%d bytes have the versions %s, and %d more have %s", plain.Bytes, before, all.Bytes-plain.Bytes, after)
		}
		r.hasKeyed(topic, 1, 200)
		if got := r.query(topic, "all", ext{"maxNum": 60}).records(); len(got) != 60 {
			t.Errorf("%d messages are found by key", len(got))
		}
	})
}

func TestSlaveGetsTheFormatOfCompressedObjects(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		tiers := newTieredStore(t)
		inDir := func(c *broker.Config) { c.Tier.URL = "file://" + tiers.dir }
		master := startMaster(t, smallTieredFiles, inDir)
		slave := startSlave(t, master, smallTieredFiles, inDir)
		topic := master.topic(tieredTopic(1))
		slave.copied(master)
		slave.hasFormat(dataformat.Base)
		master.sendKeyed(topic, 1, 0, 10)
		master.untilUploaded()
		slave.copied(master)
		slave.hasFormat(dataformat.V11)
	})
}
