// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A log file holds seven messages with bodies of paddedBody bytes.
const paddedBody = 8500

// compressible is like numbered, but the body shrinks only to a little under half.
func compressible(offset int64) string {
	body := strconv.AppendInt(nil, offset, 10)
	for len(body) < paddedBody {
		body = append(body, " \t\n\r"[rand.IntN(4)])
	}
	return string(body)
}

func incompressible(int64) string {
	body := make([]byte, paddedBody)
	for i := range body {
		body[i] = byte(rand.Uint32())
	}
	return string(body)
}

// sendBytes sends about 100 KB a second, until some bytes are sent or a send is refused. It returns the last answer.
func (r *running) sendBytes(topic string, bytes int, body func(offset int64) string) (a answer) {
	for range bytes / paddedBody {
		if a = r.trySend(topic, body(r.Probe().Store.NextOffset(topic, 0)), nil); a.Code != protocol.Success {
			break
		}
		time.Sleep(85 * time.Millisecond)
	}
	return a
}

func (r *running) logSizes() retention.LogSizes { return r.Probe().Store.LogSizes() }

func (r *running) hasAll(topic string) {
	r.Helper()
	r.has(topic, 0, r.Probe().Store.NextOffset(topic, 0))
}

func (r *running) hasCompressedFiles(want int) {
	r.Helper()
	if got := r.logSizes(); got.Compressed != want || (got.Stored < got.Plain) != (want > 0) {
		r.Fatalf("the log has %+v, want %d compressed files", got, want)
	}
}

func compressAfter(age time.Duration) func(*broker.Config) {
	return func(c *broker.Config) { c.Store.CompressAfter = age }
}

// neverCompress is for tests whose fake disks do not count bytes.
func neverCompress(c *broker.Config) { c.Store.CompressAfter = -time.Second }

func (r *running) setCompressAfter(value string) { r.configure("compressLogAfter", value) }

func TestLogFilesAreCompressedByAgeAndUnpackedAgain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, smallLogFiles)
		topic := r.topic()
		r.sendBytes(topic, 22*paddedBody, compressible)
		time.Sleep(5 * time.Minute)
		r.sendBytes(topic, 7*paddedBody, compressible)
		time.Sleep(4 * time.Minute)
		r.hasCompressedFiles(0)
		r.hasFormat(dataformat.Base)
		time.Sleep(2 * time.Minute)
		r.hasCompressedFiles(3)
		r.hasFormat(dataformat.V11)
		if r.Probe().Format.Stored() != dataformat.Base {
			t.Error("a Java slave can no longer copy the log")
		}
		r.setCompressAfter("0")
		time.Sleep(2 * time.Second)
		r.hasCompressedFiles(4)
		r.hasAll(topic)
		r.setCompressAfter("-1")
		r.untilLogged("all log files are unpacked")
		r.hasCompressedFiles(0)
		r.hasAll(topic)
	})
}

func TestLogIsNotCompressedBeforeTheUpgradeIsFinished(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startUnfinished(t, smallLogFiles, compressAtOnce)
		r.sendBytes(r.topic(), 10*paddedBody, compressible)
		time.Sleep(time.Minute)
		r.hasCompressedFiles(0)
		r.Probe().Format.Finish(dataformat.V11)
		time.Sleep(2 * time.Second)
		r.hasCompressedFiles(1)
	})
}

func TestDamagedLogFileStaysPlain(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, smallLogFiles)
		r.sendBytes(r.topic(), 15*paddedBody, compressible)
		r.stop()
		path := filepath.Join(r.cfg.Store.Root, "commitlog", segment.Name(0))
		content, err := os.ReadFile(path)
		r.noError(err)
		content[3*paddedBody] ^= 0xFF
		r.noError(os.WriteFile(path, content, 0o600))
		r = startWith(t, r.cfg)
		r.setCompressAfter("0")
		r.untilLogged("it is damaged")
		time.Sleep(2 * time.Second)
		r.hasCompressedFiles(1)
	})
}

func TestFullDiskCompressesYoungFilesBeforeAnyMessageGoes(t *testing.T) {
	t.Parallel()
	for situation, prepare := range map[string]func(b *onDisk) string{
		"a topic without groups": func(b *onDisk) string { return b.topic() },
		"a backlog": func(b *onDisk) string {
			topic, _ := b.backlog(0, 0)
			return topic
		},
		"other data fills the disk suddenly": func(b *onDisk) string {
			topic := b.topic()
			b.sendBytes(topic, smallDiskBytes/2, compressible)
			b.hasCompressedFiles(0)
			b.slowCopies(500 * time.Millisecond)
			b.disk.Fill(smallDiskBytes, 87)
			time.Sleep(time.Minute)
			b.disk.SetCapacity(smallDiskBytes)
			return topic
		},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			b := startOnDisk(t, compressAfter(time.Hour))
			topic := prepare(b)
			b.sendBytes(topic, smallDiskBytes*5/4-int(b.logSizes().Plain), compressible).is(protocol.Success, "")
			b.holdsFirstFile(true)
			b.hasAll(topic)
		})
	}
}

// slowCopies makes the compression of a log file take some time.
func (b *onDisk) slowCopies(each time.Duration) {
	b.disk.Delay(func(op faultfs.Op) time.Duration {
		if op.Kind == faultfs.OpSync && strings.HasSuffix(op.Path, ".copy") {
			return each
		}
		return 0
	})
}

func TestCompressedBacklogIsRefusedByItsRealSize(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t, compressAtOnce)
		topic, group := b.backlog(0, 0)
		a := b.sendBytes(topic, 5*smallDiskBytes, compressible)
		sent := b.Probe().Store.NextOffset(topic, 0)
		if used := b.Probe().Store.UsedPercent(); !strings.Contains(a.Remark, "offset release") || used < 75 || sent*paddedBody < smallDiskBytes*5/4 {
			t.Fatalf("after %d messages, the disk is %d %% full, and the answer is %q", sent, used, a.Remark)
		}
		b.sendBytes(b.filler, smallDiskBytes/2, incompressible).is(protocol.Success, "")
		b.hasAll(topic)
		b.commit(topic, group, 0, sent/2)
		b.until("sends resume", func() bool { return b.sendBytes(topic, paddedBody, compressible).Code == protocol.Success })
	})
}

func TestDataThatTurnsIncompressibleCausesNoRefusal(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t, compressAtOnce, func(c *broker.Config) { c.Store.Retention.BatchMax = 2 })
		held, _ := b.backlog(100, 1000)
		b.sendBytes(b.filler, 2*smallDiskBytes, compressible).is(protocol.Success, "")
		b.sendBytes(b.filler, smallDiskBytes, incompressible).is(protocol.Success, "")
		b.holdsFirstFile(false)
		b.hasAll(held)
	})
}

func TestSizeLimitCountsUncompressedBytes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const limit = 8 * smallLogFile
		b := startOnDisk(t, compressAtOnce, func(c *broker.Config) { c.Store.Retention.ReservedBytes = limit })
		b.sendBytes(b.filler, 2*limit, compressible)
		time.Sleep(5 * time.Second)
		if got := b.logSizes(); got.Plain > limit || got.Stored > limit/2 {
			t.Errorf("the log has %+v", got)
		}
	})
}

func TestUnpackingLeavesRoom(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := startOnDisk(t, compressAtOnce)
		topic, _ := b.backlog(0, 0)
		b.sendBytes(topic, smallDiskBytes, compressible)
		b.setCompressAfter("-1")
		b.untilLogged("no room to unpack")
		time.Sleep(time.Minute)
		if used := b.Probe().Store.UsedPercent(); used < 70 || used >= 75 || b.logSizes().Compressed == 0 {
			t.Errorf("the disk is %d %% full, and the log has %+v", used, b.logSizes())
		}
		b.sendBytes(topic, paddedBody, compressible).is(protocol.Success, "")
		b.disk.SetCapacity(2 * smallDiskBytes)
		time.Sleep(time.Minute)
		b.hasCompressedFiles(0)
		b.hasAll(topic)
	})
}

// snapshotDisk keeps the space of removed log files while it has a snapshot.
type snapshotDisk struct {
	*faultfs.Disk
	snapshot atomic.Bool
	kept     atomic.Int64
}

func (d *snapshotDisk) Remove(path string) error {
	if info, err := d.Stat(path); err == nil && d.snapshot.Load() && strings.Contains(path, "commitlog") {
		d.kept.Add(vfs.AllocatedBytes(info))
	}
	return d.Disk.Remove(path)
}

func (d *snapshotDisk) Usage(dir string) (vfs.Usage, error) {
	u, err := d.Disk.Usage(dir)
	u.Free -= d.kept.Load()
	u.Available -= d.kept.Load()
	return u, err
}

func TestCompressionStopsUnderASnapshot(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		disk := &snapshotDisk{Disk: faultfs.NewDisk()}
		disk.SetCapacity(smallDiskBytes)
		r := startWith(t, testConfig(t, holding, smallDerivedFiles), func(d *broker.Deps) { d.FS = disk })
		topic := r.topic()
		r.sendBytes(topic, smallDiskBytes*6/10, compressible)
		disk.snapshot.Store(true)
		r.setCompressAfter("0")
		time.Sleep(2 * time.Minute)
		r.hasCompressedFiles(2)
		disk.snapshot.Store(false)
		disk.kept.Store(0)
		r.until("the rest is compressed", func() bool { return r.logSizes().Compressed >= 40 })
		r.hasAll(topic)
	})
}

// The network takes no time, and compression does 50 MiB a second.
func TestNewSlaveCompressesAsItCopies(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const diskBytes, bodyBytes = 32 << 20, 60_000
		largerFiles := func(c *broker.Config) { c.Store.LogFileBytes = 1 << 20 }
		master := startOnDisk(t, compressAtOnce, largerFiles)
		master.disk.SetCapacity(diskBytes)
		topic, _ := master.backlog(diskBytes*5/4/bodyBytes, bodyBytes)
		time.Sleep(10 * time.Second)
		slave := &onDisk{disk: faultfs.NewDisk(), clock: master.clock}
		slave.disk.SetCapacity(diskBytes)
		slave.slowCopies(20 * time.Millisecond)
		slave.start(t, testConfig(t, holding, smallDerivedFiles, largerFiles, compressAfter(time.Hour), asFixedSlave))
		slave.follow(master.running)
		for began := time.Now(); slave.Probe().Store.LogEnd() < master.Probe().Store.LogEnd(); time.Sleep(10 * time.Millisecond) {
			if used := slave.disk.UsedBytes(); used > diskBytes*85/100 || time.Since(began) > 10*time.Second {
				t.Fatalf("the disk has %d bytes, and the log %+v", used, slave.logSizes())
			}
		}
		slave.holdsFirstFile(true)
		slave.has(topic, 0, master.Probe().Store.NextOffset(topic, 0))
	})
}

func asFixedSlave(c *broker.Config) {
	c.Identity.Role = brokerconfig.Slave
	c.Identity.ID = 1
}

func TestRestoreCompressesTheLog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBackedUp(t)
		r := start(t, b.joins)
		topic := r.topic()
		r.sendBytes(topic, 15*paddedBody, compressible)
		time.Sleep(11 * time.Minute)
		r.sendBytes(topic, 7*paddedBody, compressible)
		m, _ := b.create()
		restored := &running{TB: t, cfg: b.restore(m, compressAfter(10*time.Minute))}
		restored.hasFormat(dataformat.V11)
		restored.cfg.Store.CompressAfter = oneDay
		restored = startWith(t, restored.cfg)
		restored.hasCompressedFiles(2)
		restored.has(topic, 0, 22)
	})
}
