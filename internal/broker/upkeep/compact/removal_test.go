// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestLogStaysUntilTheCatalogIsDurable(t *testing.T) {
	t.Parallel()
	s, disk := openStore(t), faultfs.NewDisk()
	history, c := fill(t, s, 3), open(t, s, disk)
	must(t, c.copyLog(t.Context(), testQueue, s.LogEnd())) // its round has not saved the catalog yet
	must(t, c.keeps("", s.LogEnd()))
	if next := open(t, s, disk.AfterPowerCut(1)).next(testQueue); next != int64(len(history)) {
		t.Errorf("the log was released, and the segments end at %d", next)
	}
}

// The operator may still put the catalog back.
func TestSegmentsStayWhileTheCatalogIsLost(t *testing.T) {
	t.Parallel()
	s, disk := openStore(t), faultfs.NewDisk()
	history, c := fill(t, s, 20), open(t, s, disk)
	must(t, c.compactUpTo(s.LogEnd()))
	must(t, disk.Rename(c.d.Files.CatalogPath(), "/store/config/copy"))
	must(t, open(t, s, disk).round(t.Context(), nil, true))
	must(t, disk.Rename("/store/config/copy", c.d.Files.CatalogPath()))
	check(t, open(t, s, disk), history)
}

// The batch stays whole, so without the tombstone its value of the key would return.
func TestTombstoneBehindABatchStays(t *testing.T) {
	t.Parallel()
	batch := message.AppendRecord(nil, &message.Record{Topic: []byte(testQueue.Topic), SysFlag: message.FlagInnerBatch, Body: []byte("a=1")})
	c, err := importFile(t, openStore(t), append(batch, update{key: "a"}.record(1)...))
	must(t, err)
	must(t, c.merge(t.Context(), testQueue, c.get(testQueue)))
	if records, err := c.read(t.Context(), testQueue, 1); records == nil {
		t.Errorf("the tombstone is gone: %v", err)
	}
}
