// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

// Import from the directory compaction/compactionLog/TOPIC/QUEUE of a Java broker. Its files have records as in the log, up to a blank or
// zeros. They are only read.

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// The physical offset of an imported message is store.BeyondLog, plus a hash of its queue, plus its queue offset.
const (
	hashBits   = 23
	offsetBits = 38
)

// setImportedPosition gives a record a physical offset that no message in the log has. A Java broker overwrites the field with the position
// in its compaction log, so a consumer that sends the message back would get the retry of another message.
func setImportedPosition(record []byte, r *message.Record) {
	hash := int64(crc32.ChecksumIEEE(r.Topic)+uint32(r.QueueID)) % (1 << hashBits)
	r.PhysicalOffset = store.BeyondLog + hash<<offsetBits + r.QueueOffset%(1<<offsetBits)
	binary.BigEndian.PutUint64(record[message.PosPhysicalOffset:], uint64(r.PhysicalOffset))
}

// logOrder returns a number by which physical offsets sort with the imported messages first.
func logOrder(physicalOffset int64) int64 {
	if end := store.BeyondLog + 1<<(hashBits+offsetBits); store.BeyondLog <= physicalOffset && physicalOffset < end {
		return physicalOffset - end
	}
	return physicalOffset
}

// importJava fills the gap of a queue with what a Java broker has compacted.
func (c *Compactor) importJava(name store.QueueName) error {
	from, to := c.gap(name)
	if _, end := c.local(name); end == 0 && from == 0 && logBegin(c.store.Load()) > 0 { // the Java broker has removed the idle queue
		to = math.MaxInt64
	}
	if t := c.compacted(name.Topic); t == nil || t.Since > 0 || from >= to { // a topic with Since was created after the Java broker ran
		return nil
	}
	dir := filepath.Join(c.d.Files.Root, "compaction", "compactionLog", name.Topic, strconv.Itoa(int(name.QueueID)))
	w := c.newWriter(name, logBegin(c.store.Load()))
	if err := w.addJavaFiles(dir, to); err != nil {
		return fmt.Errorf("import the compacted messages in %s: %w. To start without them, move this directory away", dir, err)
	}
	if w.q.Next == from {
		return nil
	}
	if err := w.commit(0); err != nil {
		return err
	}
	c.d.Logger.Info("imported the messages that a Java broker has compacted", "topic", name.Topic, "queue", name.QueueID, "from", from, "to", w.q.Next)
	return c.Flush()
}

// addJavaFiles adds the records below a queue offset.
func (w *writer) addJavaFiles(dir string, end int64) error {
	entries, err := w.c.d.Files.FS.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), ".delete") }) {
		return errors.New("the Java broker was stopped while it replaced files: copy the directory from another broker of the group, or restore the names of the files *.delete")
	}
	for _, e := range entries {
		if !e.IsDir() && strings.Trim(e.Name(), "0123456789") == "" && w.q.Next < end {
			if err := w.addJavaFile(filepath.Join(dir, e.Name()), end); err != nil {
				return fmt.Errorf("file %s, behind queue offset %d: %w", e.Name(), w.q.Next-1, err)
			}
		}
	}
	return err
}

func (w *writer) addJavaFile(path string, end int64) error {
	f, err := w.c.d.Files.FS.Open(path, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	left, err := f.Size()
	if err != nil {
		return err
	}
	in := bufio.NewReaderSize(io.NewSectionReader(f, 0, left), 256<<10)
	var record []byte
	for r := new(message.Record); left >= message.BlankSize && w.q.Next < end; left -= int64(len(record)) {
		head, err := in.Peek(message.BlankSize)
		if err != nil {
			return err
		}
		size, magic := int(int32(binary.BigEndian.Uint32(head))), binary.BigEndian.Uint32(head[4:])
		if magic == message.MagicBlank || size == 0 && magic == 0 {
			break
		}
		if size < 0 || int64(size) > left {
			return fmt.Errorf("a record of %d bytes does not fit into the file", size)
		}
		record = slices.Grow(record[:0], size)[:size]
		if _, err := io.ReadFull(in, record); err != nil {
			return err
		}
		if err := decodeFor(w.name, record, r); err != nil {
			return err
		}
		if r.QueueOffset >= end {
			w.q.Next = end
			break
		}
		setImportedPosition(record, r)
		if err := w.add(record, r); err != nil {
			return err
		}
	}
	return nil
}
