// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package segmentfile

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/store/recordblocks"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// ErrDamaged is returned for a segment or a block whose content is wrong.
var ErrDamaged = errors.New("the segment is damaged")

// Index describes a segment. The queue of a block's run is an index into Owners. A run can include offsets whose
// messages are lost, so a block can be empty.
type Index struct {
	Blocks  []recordblocks.Block `json:"blocks"`
	Buckets []archive.Span       `json:"buckets"`
	Owners  []Owner              `json:"ranges"`
	// Positions has the physical offsets of the first and the last record of each block.
	Positions []Positions `json:"positions"`
	// Unpacked has the size that each block would have in plain form, or 0 if it has that form. It is empty if all do.
	Unpacked []int64 `json:"unpacked,omitempty"`
}

// Owner is the range to which blocks belong.
type Owner struct {
	Topic string `json:"topic"`
	Queue int32  `json:"queue"`
	ID    int64  `json:"id"`
}

// Name returns the queue of the range.
func (o *Owner) Name() store.QueueName { return store.QueueName{Topic: o.Topic, QueueID: o.Queue} }

// Positions are physical offsets. Both are -1 for an empty block.
type Positions struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// AppendTo completes a segment that has its blocks and buckets.
func (x *Index) AppendTo(out *archive.Builder) {
	at := out.Add(javajson.Marshal(x, javajson.Standard))
	out.Add(binary.BigEndian.AppendUint64(nil, uint64(at.Size)))
}

// Digest identifies the content of a segment at all brokers, which the name of its file does not. It is a hash of the
// index. That suffices, because the index has the random id of each range, and the offsets, store times and size of each
// block.
func (x *Index) Digest() string {
	sum := sha256.Sum256(javajson.Marshal(x, javajson.Standard))
	return hex.EncodeToString(sum[:16])
}

// OwnerOf returns the range to which a block belongs.
func (x *Index) OwnerOf(b *recordblocks.Block) *Owner { return &x.Owners[b.Run.Queue] }

func decodeIndex(content []byte) (*Index, error) {
	x := new(Index)
	if err := javajson.Unmarshal(content, x); err != nil {
		return nil, err
	}
	if len(x.Buckets) == 0 || len(x.Positions) != len(x.Blocks) {
		return nil, fmt.Errorf("its index has %d buckets, %d blocks and %d positions", len(x.Buckets), len(x.Blocks), len(x.Positions))
	}
	if len(x.Unpacked) != 0 && len(x.Unpacked) != len(x.Blocks) {
		return nil, fmt.Errorf("its index has %d blocks and %d unpacked sizes", len(x.Blocks), len(x.Unpacked))
	}
	for i, b := range x.Blocks {
		if b.Run.Queue < 0 || int(b.Run.Queue) >= len(x.Owners) || b.Run.First < 0 || b.Run.First >= b.Run.Next {
			return nil, fmt.Errorf("block %d in its index has no range", i)
		}
	}
	return x, nil
}
