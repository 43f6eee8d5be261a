// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package broker_test

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cli/inspect"
	"github.com/goddard-mq/goddard/internal/cli/storecmd"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/segmentfile"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// eightFiles makes a broker move wanted messages out of a log of eight small files.
func eightFiles(c *broker.Config) {
	holding(c)
	c.Store.Retention.ReservedBytes = 8 * smallLogFile
}

// unreadQueue is a topic with one queue, of which a group has read nothing.
type unreadQueue struct {
	topic, group string
	bodies       []string
}

// newUnreadQueue sends messages of a size, which begin with their topic and their offset.
func (r *running) newUnreadQueue(count, size int) *unreadQueue {
	r.Helper()
	q := &unreadQueue{topic: r.topic(), group: r.group()}
	q.add(r, 1, size)
	r.commit(q.topic, q.group, 0, 0).is(protocol.Success, "")
	q.add(r, count-1, size)
	return q
}

func (q *unreadQueue) add(r *running, count, size int) {
	r.Helper()
	for range count {
		body := fmt.Sprintf("<%s@%d>%s", q.topic, len(q.bodies), strings.Repeat(".", size))
		r.send(q.topic, body, nil)
		q.bodies = append(q.bodies, body)
	}
	r.readable(q.topic, 0, int64(len(q.bodies)))
}

// movedQueues returns two queues that have ten messages each, five in each of two segments. The broker itself may read
// the first unread message, so only damage from the sixth message on stays unnoticed.
func (r *running) movedQueues(replicas ...*running) (q, other *unreadQueue) {
	r.Helper()
	q, other = r.newUnreadQueue(5, 100), r.newUnreadQueue(5, 100)
	r.startLogFile()
	q.add(r, 5, 100)
	other.add(r, 5, 100)
	r.outliveLog(replicas...)
	return q, other
}

// readFrom returns the bodies that a broker has from an offset on, up to the first that it cannot read.
func (q *unreadQueue) readFrom(r *running, offset int64) (bodies []string) {
	for {
		records, res := r.Probe().Store.Read(nil, &store.ReadRequest{Topic: q.topic, Offset: offset, MaxCount: 32})
		for _, record := range (answer{t: r.TB, Command: &remoting.Command{Body: records}}).records() {
			bodies = append(bodies, string(record.Body))
		}
		if res.Next <= offset {
			return bodies
		}
		offset = res.Next
	}
}

// isWhole waits until a broker has all messages.
func (q *unreadQueue) isWhole(r *running) {
	r.Helper()
	r.until("all messages of "+q.topic+" are readable", func() bool { return slices.Equal(q.readFrom(r, 0), q.bodies) })
}

// outliveLog adds log files at a master, until it and its replicas have removed those that they have now.
func (r *running) outliveLog(replicas ...*running) {
	r.Helper()
	all := append(replicas, r)
	for _, b := range all {
		b.Probe().Format.Finish(dataformat.Full)
		if len(replicas) > 0 { // The scripted controller reports no formats.
			r.noError(b.Probe().Format.Raise(dataformat.Full))
		}
	}
	end := r.startLogFile()
	for range 9 {
		r.startLogFile()
	}
	for _, b := range all {
		r.until("the log files are removed", func() bool {
			begin, _ := b.Probe().Store.LogRange()
			return begin >= end
		})
	}
}

func (r *running) segmentPaths() []string {
	r.Helper()
	paths, err := segmentfile.List(vfs.OS, filepath.Join(r.cfg.Store.Root, store.SegmentsDir))
	r.noError(err)
	return paths
}

// segmentDamage changes the file of a segment that has a message.
type segmentDamage func(content []byte, x *segmentfile.Index, body string) []byte

func flipInMessage(content []byte, _ *segmentfile.Index, body string) []byte {
	content[bytes.Index(content, []byte(body))] ^= 0xFF
	return content
}

func flipOneBit(content []byte, _ *segmentfile.Index, body string) []byte {
	content[bytes.Index(content, []byte(body))] ^= 1
	return content
}

func flipInBucket(content []byte, x *segmentfile.Index, _ string) []byte {
	content[x.Buckets[0].Offset+9] ^= 1
	return content
}

func flipInIndex(content []byte, _ *segmentfile.Index, _ string) []byte {
	content[len(content)-30] ^= 1
	return content
}

func deleteSegment([]byte, *segmentfile.Index, string) []byte { return nil }

// damageSegment changes the segment with a message, and returns its path.
func (r *running) damageSegment(body string, damage segmentDamage) string {
	r.Helper()
	for _, path := range r.segmentPaths() {
		content, err := os.ReadFile(path)
		r.noError(err)
		if !bytes.Contains(content, []byte(body)) {
			continue
		}
		x, err := segmentfile.Reader{From: bytes.NewReader(content), Size: int64(len(content))}.Index()
		r.noError(err)
		if content = damage(content, x, body); content == nil {
			r.noError(os.Remove(path))
		} else {
			r.noError(os.WriteFile(path, content, 0o600))
		}
		return path
	}
	r.Fatalf("no segment has %.30s", body)
	return ""
}

func (r *running) scrubOnce() protocol.ScrubStatus {
	r.Helper()
	time.Sleep(time.Second)
	before := r.Probe().Scrubber.Status().FinishedAt
	r.success(protocol.StartScrub, nil)
	for range 300 {
		if status := r.Probe().Scrubber.Status(); status.FinishedAt > before && !status.Running() {
			return status
		}
		time.Sleep(time.Second)
	}
	r.Fatal("the pass does not end")
	return protocol.ScrubStatus{}
}

// verifyStopped returns the findings of 'goddard verify' about segments, and fails if other parts have faults.
func (r *running) verifyStopped() (report *inspect.Report, findings string) {
	r.Helper()
	found, err := inspect.FindStore(r.cfg.Store.Root)
	r.noError(err)
	report, err = inspect.Verify(r.Context(), inspect.Options{Store: found})
	r.noError(err)
	for _, f := range report.Findings {
		if f.Part == inspect.PartSegments {
			findings += fmt.Sprintf("%s: %s (%s, %d)\n", f.Severity, f.What, f.Topic, f.Count)
		} else if f.Severity != inspect.Note {
			r.Errorf("verify finds %+v", f)
		}
	}
	return report, findings
}

// startMovingPair returns the master and the follower of a group, and a queue whose messages are in their segments.
func startMovingPair(t *testing.T) (master, follower *running, q *unreadQueue) {
	g := startReplicas(t, 2, eightFiles)
	for _, r := range g.replicas {
		r.Broker = r.server.Broker() // No broker is opened again in these tests.
	}
	master, follower = &g.replicas[0].running, &g.replicas[1].running
	q, _ = master.movedQueues(follower)
	return master, follower, q
}

func TestScrubbingRepairsSegments(t *testing.T) {
	t.Parallel()
	for part, damage := range map[string]segmentDamage{"a message": flipInMessage, "a bit": flipOneBit, "a bucket": flipInBucket, "the index": flipInIndex} {
		virtual.Run(t, part, func(t *testing.T) {
			master, follower, q := startMovingPair(t)
			for _, r := range []*running{follower, master} {
				path := r.damageSegment(q.bodies[7], damage)
				if status := r.scrubOnce(); status.Repaired != 1 || status.Unrepaired != 0 || status.Failure != "" {
					t.Errorf("the pass ends with %+v", status)
				}
				if slices.Contains(r.segmentPaths(), path) {
					t.Error("the damaged file still exists")
				}
				if status := r.scrubOnce(); status.Repaired+status.Unrepaired != 0 {
					t.Errorf("the next pass ends with %+v", status)
				}
				q.isWhole(r)
			}
		})
	}
}

func TestScrubbingReportsLostMessagesOfASegment(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, eightFiles)
		q, other := r.movedQueues()
		r.damageSegment(q.bodies[7], flipInMessage)
		if status := r.scrubOnce(); status.Repaired != 0 || status.Unrepaired != 1 {
			t.Errorf("the pass ends with %+v", status)
		}
		other.isWhole(r)
		if got, want := q.readFrom(r, 0), slices.Delete(q.bodies, 7, 8); !slices.Equal(got, want) {
			t.Errorf("%d messages are left, want all but the damaged one", len(got))
		}
	})
}

func TestSingleServerLosesNothingToOneBit(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, eightFiles)
		q, _ := r.movedQueues()
		path := r.damageSegment(q.bodies[7], flipOneBit)
		q.isWhole(r)
		r.until("the segment is rewritten", func() bool { return !slices.Contains(r.segmentPaths(), path) })
		q.isWhole(r)
	})
}

func TestDeletedSegmentIsFetchedWithoutARead(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		master, follower, q := startMovingPair(t)
		for _, r := range []*running{follower, master} {
			r.damageSegment(q.bodies[7], deleteSegment)
			time.Sleep(2 * time.Minute)
			if n := strings.Count(r.log.String(), "a segment was deleted by another program"); n != 1 || len(r.segmentPaths()) != 2 {
				t.Fatalf("%d reports, and the segments %q", n, r.segmentPaths())
			}
			q.isWhole(r)
		}
	})
}

func TestSingleServerSalvagesASegmentWithoutIndex(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, eightFiles)
		queues := []*unreadQueue{r.newUnreadQueue(5, 100), r.newUnreadQueue(5, 100), r.newUnreadQueue(5, 100)}
		r.outliveLog()
		r.stop()
		r.damageSegment(queues[1].bodies[0], flipInMessage)
		path := r.damageSegment(queues[0].bodies[0], flipInIndex)
		r = startWith(t, r.cfg)
		queues[0].isWhole(r)
		queues[2].isWhole(r)
		if got := queues[1].readFrom(r, 0); len(got) > 0 {
			t.Errorf("the damaged block has given %q", got)
		}
		if left, _ := filepath.Glob(path + "*"); len(left) > 0 {
			t.Errorf("the damaged file stays as %q", left)
		}
	})
}

func TestVerifyChecksSegments(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		damage segmentDamage
		want   string
	}{
		"no damage":         {nil, ""},
		"a damaged message": {flipInMessage, "its checksum is wrong (TOPIC, 5)"},
		"a damaged bucket":  {flipInBucket, "note: the table of keys is damaged"},
		"a damaged index":   {flipInIndex, "damage: the index cannot be read"},
		"a deleted file":    {deleteSegment, "damage: no segment has these wanted messages (TOPIC, 5)"},
	} {
		virtual.Run(t, situation, func(t *testing.T) {
			r := start(t, eightFiles)
			q := r.newUnreadQueue(5, 100)
			r.outliveLog()
			q.add(r, 2, 100)
			r.stop()
			if row.damage != nil {
				r.damageSegment(q.bodies[0], row.damage)
			}
			report, got := r.verifyStopped()
			if want := strings.ReplaceAll(row.want, "TOPIC", q.topic); !strings.Contains(got, want) || (want == "") != (got == "") {
				t.Errorf("the findings are %q, want %q", got, want)
			}
			if row.damage == nil && (report.Segments != 1 || report.SegmentMessages != 5) {
				t.Errorf("the report has %d segments with %d messages", report.Segments, report.SegmentMessages)
			}
		})
	}
}

func TestRebuildKeepsMovedAndUnmovedMessages(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, eightFiles)
		q, other := r.movedQueues()
		q.add(r, 2, 100)
		r.startLogFile()
		r.startLogFile()
		r.stop()
		found, err := inspect.FindStore(r.cfg.Store.Root)
		r.noError(err)
		o := inspect.RebuildOptions{Config: r.cfg.Store, Logger: slog.New(slog.DiscardHandler), All: true}
		o.Config.Retention.ReservedBytes = smallLogFile
		res, err := inspect.Rebuild(t.Context(), inspect.Options{Store: found}, o)
		if err != nil || res.After.Counts.Wrong() > 0 {
			t.Fatalf("the rebuild ends with %+v (%v)", res, err)
		}
		r = startWith(t, r.cfg)
		q.isWhole(r)
		other.isWhole(r)
	})
}

func TestLiteTopicsInSegmentsAreVerifiedAndSalvaged(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := startMoving(t, lightQueues)
		c := r.manyLite(1)
		c.ack(c.next())
		q := &unreadQueue{topic: protocol.LiteQueue("P", "1"), bodies: []string{"first moved", "second moved"}}
		for _, body := range q.bodies {
			r.sendLite("P", "1", body)
		}
		r.leaveLog(q.topic)
		r.stop()
		if report, findings := r.verifyStopped(); findings != "" || report.SegmentMessages < 2 {
			t.Errorf("verify finds %d messages, and %q", report.SegmentMessages, findings)
		}
		r.damageSegment(q.bodies[0], flipInIndex)
		q.isWhole(startWith(t, r.cfg))
	})
}

// The replica cannot continue its log. Of three backlogs, one has moved before it left, one after, and one is consumed.
func TestReplicaThatWasAwayKeepsTheSegmentsThatAreStillWanted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := startReplicas(t, 2, eightFiles)
		for _, r := range g.replicas {
			r.Broker = r.server.Broker()
		}
		master, away := g.replicas[0], g.replicas[1]
		q, _ := master.movedQueues(&away.running)
		wanted := away.segmentPaths()
		consumed := master.newUnreadQueue(5, 100)
		master.outliveLog(&away.running)
		away.stop()
		g.accepts(master, "the in-sync set has shrunk")
		master.commit(consumed.topic, consumed.group, 0, 5)
		later := master.newUnreadQueue(5, 100)
		master.outliveLog()
		away = startReplica(t, g.testController, away.cfg)
		master.until("the replica is back in the in-sync set", func() bool { return len(g.members()) == 2 })
		time.Sleep(time.Minute)
		away.Broker = away.server.Broker()
		if status := away.Probe().Tier.Segments.Status(); status.FetchedBytes == 0 || status.DamagedBlocks+status.IncompleteQueues > 0 {
			t.Errorf("the segments of the replica are %+v", status)
		}
		if paths := away.segmentPaths(); len(paths) != len(wanted)+1 || !slices.Equal(paths[:len(wanted)], wanted) {
			t.Errorf("the replica has the segments %q, want %q and a new one", paths, wanted)
		}
		later.isWhole(&away.running)
		q.isWhole(&away.running)
	})
}

func TestDumpPrintsSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, eightFiles)
		q, other := r.newUnreadQueue(5, 10), r.newUnreadQueue(3, 10)
		r.stop()
		dump := func(args ...string) (string, error) {
			var out bytes.Buffer
			cmd := storecmd.NewDump()
			cmd.SetOut(&out)
			cmd.SetErr(io.Discard)
			cmd.SetArgs(append([]string{"segments", r.cfg.Store.Root}, args...))
			err := cmd.ExecuteContext(t.Context())
			return out.String(), err
		}
		if _, err := dump(); err == nil || !strings.Contains(err.Error(), "no segments") {
			t.Errorf("before a move, the error is %v", err)
		}
		r = startWith(t, r.cfg)
		r.outliveLog()
		r.stop()
		if out, err := dump("--topic", q.topic); err != nil || strings.Count(out, "| <") != 5 || !strings.Contains(out, q.bodies[4]) {
			t.Errorf("the dump of a topic is %s (%v)", out, err)
		}
		for i, damage := range []segmentDamage{flipInMessage, flipInIndex} {
			r.damageSegment(q.bodies[i], damage)
			if out, err := dump(); err == nil || !strings.Contains(out, "DAMAGED") || !strings.Contains(out, other.bodies[2]) {
				t.Errorf("the dump of a damaged segment is %s (%v)", out, err)
			}
		}
	})
}

func TestSetAsideTakesTheSegments(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		r := start(t, eightFiles)
		r.newUnreadQueue(5, 100)
		r.outliveLog()
		r.stop()
		r.noError(store.SetAside(vfs.OS, &r.cfg.Store, ".old"))
		kept, _ := filepath.Glob(filepath.Join(r.cfg.Store.Root, "segments.old", "*"))
		if len(kept) != 1 || len(r.segmentPaths()) != 0 {
			t.Errorf("%q are set aside, and %q stay", kept, r.segmentPaths())
		}
	})
}
