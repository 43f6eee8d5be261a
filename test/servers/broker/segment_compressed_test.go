// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func compressAtOnce(c *broker.Config) { c.Store.CompressAfter = 0 }

func (r *running) hasCompressedSegments(want bool) {
	r.Helper()
	if got := r.Probe().Tier.Segments.Status(); got.Bytes == 0 || (got.Bytes < got.PlainBytes/2) != want {
		r.Fatalf("the segments take %d bytes, and %d without compression", got.Bytes, got.PlainBytes)
	}
}

// damageSecondPart inverts some bits in the second part of the first block of the first segment.
func (r *running) damageSecondPart(bits byte) {
	r.Helper()
	path := r.segmentPaths()[0]
	content, err := os.ReadFile(path)
	r.noError(err)
	const first = 8
	content[first+archive.BlockSize(content[first:])+50] ^= bits
	r.noError(os.WriteFile(path, content, 0o600))
}

const partMessageBytes = 1000

func TestDamageInACompressedSegmentOfASingleServer(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		bits              byte
		minLost, mostLost int
	}{
		"one bit":  {0x10, 0, 0},
		"one byte": {0xFF, 1, segmentfile.PartBytes / partMessageBytes},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			r := start(t, eightFiles, compressAtOnce)
			q := r.newUnreadQueue(45, partMessageBytes)
			r.outliveLog()
			r.hasCompressedSegments(true)
			r.damageSecondPart(row.bits)
			r.scrubOnce()
			got := q.readFrom(r, 0)
			left := slices.DeleteFunc(slices.Clone(q.bodies), func(body string) bool { return !slices.Contains(got, body) })
			if lost := len(q.bodies) - len(got); lost < row.minLost || lost > row.mostLost || !slices.Equal(got, left) {
				t.Errorf("%d messages are lost, and %d are wrong", lost, len(got)-len(left))
			}
		})
	}
}

func TestSlaveFetchesSegmentsOfTheOtherForm(t *testing.T) {
	t.Parallel()
	for situation, atMaster := range map[string]bool{"the master compresses": true, "the slave compresses": false} {
		virtual.Run(t, situation, func(t *testing.T) {
			master := startOnDisk(t, func(c *broker.Config) { c.Store.Retention.ReservedBytes = 1 << 20 })
			if atMaster {
				master.set(compressAtOnce)
			}
			topic, _ := master.backlog(100, 1000)
			master.turnOver()
			slave := master.fixedSlave(t)
			slave.until("the slave is complete", slave.Probe().State.Complete)
			if !atMaster {
				slave.set(compressAtOnce)
				slave.until("the slave compresses", func() bool { return slave.segments().Bytes < slave.segments().PlainBytes/2 })
			}
			master.hasCompressedSegments(atMaster)
			slave.hasCompressedSegments(!atMaster)
			slave.has(topic, 0, 100)
		})
	}
}

func TestBackupOfCompressedSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		r := start(t, b.joins)
		q := r.newUnreadQueue(45, partMessageBytes)
		r.outliveLog()
		plain, _ := b.create()
		r.set(compressAtOnce)
		time.Sleep(3 * time.Minute) // The broker keeps the files of a backup for a while.
		r.hasCompressedSegments(true)
		infos, err := clusteradmin.ExtendedNodeInfos(t.Context(), b.connect(), admin.Target{Cluster: "moving"})
		r.noError(err)
		if s := infos[0].Savings(); s == nil || s.SavedBytes < 45*partMessageBytes || s.Ratio() >= 1 {
			t.Errorf("the broker reports the savings %+v", s)
		}
		compressed, _ := b.create()
		b.allAreIntact(plain, compressed)
		q.isWhole(startWith(t, b.restore(plain)))

		restored := &running{TB: t, cfg: b.restore(compressed)}
		restored.hasFormat(dataformat.V11)
		if report, findings := restored.verifyStopped(); findings != "" || report.SegmentMessages != 45 {
			t.Errorf("verify finds %d messages, and %s", report.SegmentMessages, findings)
		}
		q.isWhole(startWith(t, restored.cfg))
	})
}
