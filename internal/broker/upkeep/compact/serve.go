// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

// What a master hands out to replicas and backups.

import (
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/compactfile"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Serve answers READ_COMPACTED. It also reads the log, because the log of the replica may begin later than this one.
func (c *Compactor) Serve(h *protocol.ReadCompactedHeader) (head protocol.ReadCompactedResponse, records []byte, err error) {
	name := store.QueueName{Topic: h.Topic, QueueID: h.QueueID}
	if !c.leads.Load() && !h.Repair {
		return head, nil, protocol.Errorf(protocol.SlaveNotAvailable, "this broker is a slave, too")
	}
	if c.compacted(h.Topic) == nil {
		return head, nil, protocol.Errorf(protocol.TopicNotExist, "there is no compacted topic %.255q", h.Topic)
	}
	if h.Repair && (!c.accepted.Load() || c.lacks(name)) {
		return head, nil, protocol.Errorf(protocol.NoMessage, "this broker lacks messages of the queue, too")
	}
	head.Next, head.Version = h.Offset, c.version(name)
	for head.Next < h.End {
		more, res := c.store.Load().Read(records, &store.ReadRequest{Topic: h.Topic, QueueID: h.QueueID, Offset: head.Next, MaxCount: readCount, Inspection: true})
		if res.Status == store.Unreadable {
			return head, nil, res.Err
		}
		if res.Next <= head.Next {
			break
		}
		if len(records) > 0 && len(more) > c.segmentBytes {
			c.hold()
			break
		}
		records, head.Next = more, res.Next
	}
	if head.Version != c.version(name) {
		return head, nil, protocol.Errorf(protocol.SystemBusy, "%v", errCompacted)
	}
	return head, records, nil
}

func (c *Compactor) version(name store.QueueName) string {
	if q := c.get(name); q != nil {
		return fmt.Sprintf("%s-%d-%d", c.id, q.CreatedAt, q.rewrites)
	}
	return c.id
}

// Snapshot returns the catalog for a backup, or nil if it is empty.
func (c *Compactor) Snapshot() []byte {
	queues, _ := c.catalog.snapshot(-1)
	if len(queues) == 0 {
		return nil
	}
	c.hold()
	return compactfile.EncodeCatalog(queues)
}

// ReadSegment returns up to size bytes of a segment from a position on, with the errors of READ_BACKUP. Both numbers must not be negative.
func (c *Compactor) ReadSegment(name string, from, size int64) ([]byte, error) {
	c.hold()
	for queueName, q := range c.catalog.all() {
		for _, s := range q.Segments {
			if s.Name != name {
				continue
			}
			switch content, err := c.d.Files.Content(&s); {
			case err == nil:
				content = content[min(from, s.Size):]
				return content[:min(size, int64(len(content)))], nil
			case !errors.Is(err, compactfile.ErrDamaged):
				return nil, err
			case c.catalog.get(queueName) == q:
				return nil, protocol.Errorf(protocol.NoMessage, "%v", c.failed(&s, err))
			}
		}
	}
	return nil, protocol.Errorf(protocol.ServiceNotAvailable, "compaction has replaced the segment %.40q since the backup began", name)
}
