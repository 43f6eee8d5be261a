// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// load reads the file of the catalog and its journal.
func (t *Tier) load() (err error) {
	t.file = statefile.NewTable(statefile.TableOptions{
		FS: t.d.FS, Path: t.path(), Logger: t.d.Logger, AllowJournal: t.d.AllowJournal,
		Strict: true, // with an older catalog, the broker would delete the objects that it lacks
		Encode: func(w *bufio.Writer) error { return t.catalog.Load().write(w) },
	})
	t.catalog.Store(new(catalog))
	apply := func(content []byte) error {
		c, err := decodeChange(content)
		if err == nil {
			t.catalog.Store(t.catalog.Load().with(c))
		}
		return err
	}
	t.hasFile, err = t.file.Load(apply, apply)
	return err
}

// changeLocked makes a change in memory, and queues it for Flush.
func (t *Tier) changeLocked(c *change) {
	t.catalog.Store(t.catalog.Load().with(c))
	t.file.Append(c.encode())
}

// replaceLocked is like changeLocked for a whole catalog.
func (t *Tier) replaceLocked(c *catalog) {
	t.catalog.Store(c)
	t.file.Replaced()
}

// Flush blocks until all changes of the catalog are on disk.
func (t *Tier) Flush() error { return t.save(t.file.Flush) }

// save calls write, or removes the files if there is no catalog any more.
func (t *Tier) save(write func() error) (err error) {
	t.saving.Lock()
	defer t.saving.Unlock()
	if t.settled().place != "" {
		t.hasFile, err = true, write()
		t.noteUseLocked()
	} else if t.hasFile {
		err = t.file.Remove()
		t.hasFile = err != nil
		t.file.Replaced() // a change may have arrived meanwhile
	}
	if err != nil {
		return fmt.Errorf("save the catalog of tiered topics: %w", err)
	}
	return nil
}

func (c *catalog) file() []byte { return statefile.Encoded(c.write) }

// write writes the catalog as one change, with a line for each object.
func (c *catalog) write(w *bufio.Writer) error {
	if c.place == "" {
		return errors.New("the catalog was removed meanwhile")
	}
	all, _ := c.page("", math.MaxInt)
	topics := all.Topics
	all.Topics = nil
	writeWithList(w, all, "topics", topics, func(t topicChange) {
		objects := t.Objects
		t.Objects = nil
		writeWithList(w, &t, "objects", objects, func(o *object) { _, _ = w.Write(javajson.Append(w.AvailableBuffer(), o, javajson.Standard)) })
	})
	return nil
}

// writeWithList writes a JSON object with the fields of head and a further field, which is a list. Errors stay in w.
func writeWithList[T any](w *bufio.Writer, head any, field string, list []T, write func(T)) {
	_, _ = fmt.Fprintf(w, "%s,%q:[", bytes.TrimSuffix(javajson.Marshal(head, javajson.Standard), []byte("}")), field)
	separator := "\n"
	for _, element := range list {
		_, _ = w.WriteString(separator)
		write(element)
		separator = ",\n"
	}
	_, _ = w.WriteString("]}")
}
