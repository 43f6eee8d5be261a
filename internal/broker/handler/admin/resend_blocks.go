// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// The metadata has room for protocol.MaxResentRanges ranges of each topic. The further resent dead letters are learnt facts.

package admin

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxResentBlocks limits the blocks of a topic, so that all of them fit into a response.
const maxResentBlocks = 4096

func blockKey(topic, name string) learnt.Key {
	return learnt.Key{Kind: learnt.Resent, Topic: topic, Name: name}
}

// blocksOf returns the blocks of a topic by their names. It does not block.
func (h *ResendHandler) blocksOf(topic string) map[string]*protocol.ResentBlock {
	blocks := map[string]*protocol.ResentBlock{}
	names, _ := h.Learnt.Get(blockKey(topic, ""))
	for name := range strings.FieldsSeq(names) {
		var b protocol.ResentBlock
		if value, found := h.Learnt.Get(blockKey(topic, name)); found && javajson.Unmarshal([]byte(value), &b) == nil {
			blocks[name] = &b
		}
	}
	return blocks
}

// addToBlocksLocked stores ranges in the blocks of a topic, and removes the blocks whose messages have expired. It waits
// until the change is committed.
func (h *ResendHandler) addToBlocksLocked(topic string, ranges []protocol.ResentRange) error {
	blocks := h.blocksOf(topic)
	for name, b := range blocks {
		if low, _ := h.Store.QueueRange(topic, b.QueueID); b.First+protocol.ResentBlockSize <= low {
			delete(blocks, name)
			h.Learnt.Delete(blockKey(topic, name))
		}
	}
	if len(ranges) == 0 {
		return nil
	}
	changed := map[string]*protocol.ResentBlock{}
	for _, one := range ranges {
		low, _ := h.Store.QueueRange(topic, one.QueueID)
		start := max(one.First, low)
		for first := start - start%protocol.ResentBlockSize; first < one.End; first += protocol.ResentBlockSize {
			name := fmt.Sprintf("%d:%d", one.QueueID, first)
			if blocks[name] == nil {
				blocks[name] = &protocol.ResentBlock{QueueID: one.QueueID, First: first}
			}
			if len(blocks) > maxResentBlocks {
				return protocol.Errorf(protocol.SystemError, "a broker marks resent messages only among %d dead letters of a group: "+
					"purge the old ones of topic %s", maxResentBlocks*protocol.ResentBlockSize, topic)
			}
			blocks[name].Add(one)
			changed[name] = blocks[name]
		}
	}
	values := map[string]string{"": strings.Join(slices.Sorted(maps.Keys(blocks)), " ")}
	for name, b := range changed {
		values[name] = string(javajson.Marshal(b, javajson.Bare))
	}
	for name, value := range values {
		h.Learnt.Set(blockKey(topic, name), value)
		if stored, _ := h.Learnt.Get(blockKey(topic, name)); stored != value {
			return protocol.Errorf(protocol.SystemError, "the broker is no longer the master, or its table of learnt facts is full")
		}
	}
	return h.Learnt.Sync()
}
