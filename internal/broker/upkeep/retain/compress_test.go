// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package retain

import (
	"bytes"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/store"
)

// form describes the segments.
func (r *rig) form() string {
	switch status := r.Status(); {
	case status.Bytes == status.PlainBytes:
		return "plain"
	case status.Bytes < status.PlainBytes/3:
		return "compressed"
	}
	return "mixed"
}

// movedRecords returns the records of the topic orders in segments. It checks that each is found by its physical offset.
func (r *rig) movedRecords() (all []byte) {
	r.Helper()
	moved := r.visible(store.QueueName{Topic: "orders"})
	for offset := moved.First; offset < moved.Next; {
		records, err := r.read(moved, offset)
		r.Must(err)
		r.Must(eachEntry("orders", records, func(e *entry) bool {
			if found, err := r.record(e.record.PhysicalOffset); err != nil || !bytes.Equal(found, e.bytes) {
				r.Errorf("the message with offset %d is not found (%v)", e.first, err)
			}
			offset = e.next
			return true
		}))
		all = append(all, records...)
	}
	return all
}

func TestWhichMovesCompress(t *testing.T) {
	t.Parallel()
	for situation, row := range map[string]struct {
		after   time.Duration
		percent int64
		want    string
	}{
		"at once":                    {0, 5, "compressed"},
		"the messages are old":       {time.Second, 5, "compressed"},
		"they are young":             {time.Hour, 5, "plain"},
		"the disk is half full":      {time.Hour, compressPercent, "compressed"},
		"never, even on such a disk": {-time.Second, compressPercent, "plain"},
	} {
		withRig(t, situation, func(r *rig) {
			r.config.CompressAfter = row.after
			r.backlog("orders", 50, 2)
			r.nextFile()
			r.fill(1<<30, row.percent)
			r.Must(r.move())
			r.Want("the segments", r.form(), row.want)
			r.Want("the ranges", r.ranges(), "orders 2-50")
			backup := state.Backup{Files: map[string][]byte{}}
			r.backup(&backup)
			for what, format := range map[string]int{"the directory": r.format.Directory(), "a backup": backup.Contents.Format} {
				if (format == dataformat.V11) != (row.want == "compressed") {
					r.Errorf("%s has format %d", what, format)
				}
			}
		})
	}
}

func TestSegmentIsCompressedLaterAndStaysSo(t *testing.T) {
	t.Parallel()
	withRig(t, "a backlog grows old", func(r *rig) {
		r.config.CompressAfter = reserved
		r.backlog("orders", 50, 2)
		r.outliveLog()
		r.tidy()
		r.Want("the young segments", r.form(), "plain")
		records, measured := r.movedRecords(), r.backlogBytes()

		r.Pass(reserved)
		r.tidy()
		r.Want("the old segments", r.form(), "compressed")
		r.Want("the records are the same", bytes.Equal(r.movedRecords(), records), "true")
		r.Want("the backlog counts as much as before", r.backlogBytes() == measured, "true")
		rewritten := r.Status().RewrittenBytes
		r.tidy()
		r.Want("another round rewrites them", r.Status().RewrittenBytes > rewritten, "false")

		r.config.CompressAfter = -time.Second
		r.Commit("orders", "billing", 35)
		r.Pass(time.Minute)
		r.tidy()
		r.Want("the ranges", r.ranges(), "orders 35-50")
		r.Want("the rest is rewritten", r.Status().RewrittenBytes > rewritten, "true")
		r.Want("its form", r.form(), "compressed")
	})
}

func (r *rig) backlogBytes() int64 {
	moved := r.visible(store.QueueName{Topic: "orders"})
	return r.shelf.bytesIn(moved.ID, span{moved.First, moved.Next})
}
