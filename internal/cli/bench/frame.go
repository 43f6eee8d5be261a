// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/multisend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Numbers that differ between requests have a fixed width, so that they can be
// overwritten in the encoded frame. Decoders accept leading zeros.
const (
	firstOpaque = 100_000_000 // smallest and largest number with nine digits
	lastOpaque  = 999_999_999
	queueDigits = 7
	bornDigits  = 13 // ms, until the year 2286
	connDigits  = 4  // connection number in a unique id, hexadecimal
	seqDigits   = 8  // sequence number in a unique id or key, hexadecimal
	tagDigits   = 2  // hexadecimal
	maxTags     = 1 << (4 * tagDigits)

	offsetDigits = 17 // offsets of a half message

	// Placeholders, by which locate finds the positions.
	queueMark       = 1_234_567
	bornMark        = 1_357_913_579_135
	deliverMark     = 2_468_024_680_246
	queueOffsetMark = 12_345_678_901_234_567
	logOffsetMark   = 98_765_432_109_876_543
)

// sendFrame is a send request that is encoded once and patched for each use.
type sendFrame struct {
	b        []byte
	binary   bool
	opaqueAt int
	queueAt  int
	bornAt   int
	timeAt   int             // delivery time; -1: none
	items    []itemPositions // of each message in the request
	keys     int
	tags     int
}

// itemPositions holds the positions of the patched properties of a message; -1: not
// present.
type itemPositions struct{ unique, key, tag int }

// newSendFrame returns the request for connection number conn.
func newSendFrame(c *ProduceConfig, conn int) (*sendFrame, error) {
	f := &sendFrame{binary: c.Binary, keys: c.Keys, tags: c.Tags}
	prefix := uniquePrefix(conn)
	body := filler(c.Size)
	h := &protocol.SendRequest{
		ProducerGroup: []byte(c.Group), Topic: []byte(c.Topic), DefaultTopic: []byte(protocol.TopicDefault), DefaultTopicQueueNums: 4,
		QueueID: queueMark, BornTimestamp: bornMark, Batch: c.Batch > 1,
	}
	if c.Transactions {
		h.SysFlag = message.TransactionPrepared
	}
	cmd := newCommand(c, protocol.SendMessageV2, h)
	uniques := make([]string, c.Batch)
	for i := range uniques {
		uniques[i] = fmt.Sprintf("%s%0*X", prefix, seqDigits, i)
		props := properties(c, uniques[i])
		if c.Batch == 1 {
			h.Properties, cmd.Body = props, body
			break
		}
		cmd.Body = message.AppendBatchItem(cmd.Body, message.BatchItem{Body: body, Properties: props})
	}
	if c.Batch > 1 {
		cmd.Code = protocol.SendBatchMessage
		h.Properties = message.AppendProperty(nil, message.PropWait, strconv.FormatBool(!c.NoWait))
	}
	if c.NoWait {
		cmd.Flag |= multisend.FlagAsk // Brokers may ignore WAIT=false from other clients than Goddard's.
	}
	var err error
	if f.b, err = remoting.AppendFrame(nil, cmd); err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	return f, f.locate(uniques)
}

// uniquePrefix returns the unique ids of a connection's messages without the sequence number.
func uniquePrefix(conn int) string {
	id := message.NewUniqueID()
	return id[:len(id)-connDigits-seqDigits] + fmt.Sprintf("%0*X", connDigits, conn&0xFFFF)
}

func newCommand(c *ProduceConfig, code int32, h header.Encoder) *remoting.Command {
	cmd := &remoting.Command{Code: code, Opaque: firstOpaque, Language: remoting.LanguageGo, Version: protocol.CurrentVersion, Header: h}
	if c.Binary {
		cmd.Serializer = remoting.Binary
	}
	return cmd
}

// properties returns the properties of a message. locate expects this order.
func properties(c *ProduceConfig, unique string) []byte {
	p := message.AppendProperty(nil, message.PropUniqueKey, unique)
	if c.Keys > 0 {
		p = message.AppendProperty(p, message.PropKeys, "key-"+strings.Repeat("0", seqDigits))
	}
	if c.Tags > 0 {
		p = message.AppendProperty(p, message.PropTags, "tag-"+strings.Repeat("0", tagDigits))
	}
	p = message.AppendProperty(p, message.PropWait, strconv.FormatBool(!c.NoWait))
	if c.Transactions {
		p = message.AppendProperty(p, message.PropTransaction, "true")
		p = message.AppendProperty(p, message.PropProducerGroup, c.Group)
	}
	if c.timed() {
		p = message.AppendProperty(p, message.PropTimerDeliverMs, strconv.Itoa(deliverMark))
	}
	for i := range c.Properties {
		p = message.AppendProperty(p, fmt.Sprintf("bench%d", i), fmt.Sprintf("value-%d", i))
	}
	return p
}

// locate finds the positions to patch.
func (f *sendFrame) locate(uniques []string) error {
	f.opaqueAt = opaquePosition(f.b, f.binary)
	f.queueAt = bytes.Index(f.b, []byte(strconv.Itoa(queueMark)))
	f.bornAt = bytes.Index(f.b, []byte(strconv.Itoa(bornMark)))
	f.timeAt = bytes.Index(f.b, []byte(strconv.Itoa(deliverMark)))
	if f.opaqueAt < 8 || f.queueAt < 0 || f.bornAt < 0 {
		return fmt.Errorf("encode request: placeholder not found")
	}
	for _, unique := range uniques {
		p := itemPositions{key: -1, tag: -1}
		at := bytes.Index(f.b, []byte(unique))
		p.unique = at + len(unique) - seqDigits
		if f.keys > 0 {
			p.key = p.unique + bytes.Index(f.b[p.unique:], []byte("key-")) + len("key-")
		}
		if f.tags > 0 {
			p.tag = p.unique + bytes.Index(f.b[p.unique:], []byte("tag-")) + len("tag-")
		}
		f.items = append(f.items, p)
	}
	return nil
}

func opaquePosition(b []byte, binary bool) int {
	if binary {
		return 8 + 2 + 1 + 2 // length, header word, code, language, version
	}
	const key = `"opaque":`
	return bytes.Index(b, []byte(key+strconv.Itoa(firstOpaque))) + len(key)
}

func putOpaque(b []byte, opaque int32, isBinary bool) {
	if isBinary {
		binary.BigEndian.PutUint32(b, uint32(opaque))
	} else {
		putDecimal(b[:9], int64(opaque))
	}
}

// patch changes the frame to request number seq of its connection.
func (f *sendFrame) patch(opaque int32, queue int, bornMillis, seq int64) {
	putOpaque(f.b[f.opaqueAt:], opaque, f.binary)
	putDecimal(f.b[f.queueAt:f.queueAt+queueDigits], int64(queue))
	putDecimal(f.b[f.bornAt:f.bornAt+bornDigits], bornMillis)
	n := uint64(seq) * uint64(len(f.items))
	for i := range f.items {
		p := &f.items[i]
		putHex(f.b[p.unique:p.unique+seqDigits], n)
		if p.key >= 0 {
			putHex(f.b[p.key:p.key+seqDigits], n%uint64(f.keys))
		}
		if p.tag >= 0 {
			putHex(f.b[p.tag:p.tag+tagDigits], n%uint64(f.tags))
		}
		n++
	}
}

// setDeliveryTime changes the delivery time of the message.
func (f *sendFrame) setDeliveryTime(millis int64) {
	putDecimal(f.b[f.timeAt:f.timeAt+bornDigits], millis)
}

// endFrame is a request that commits a transaction. Like a sendFrame it is encoded once.
type endFrame struct {
	b                     []byte
	binary                bool
	opaqueAt              int
	queueOffsetAt, logAt  int
	messageAt, transactAt int // sequence numbers in the ids of message and transaction
}

func newEndFrame(c *ProduceConfig, conn int) (*endFrame, error) {
	f := &endFrame{binary: c.Binary}
	id := uniquePrefix(conn) + strings.Repeat("0", seqDigits)
	var err error
	f.b, err = remoting.AppendFrame(nil, newCommand(c, protocol.EndTransaction, header.Of(&protocol.EndTransactionHeader{
		Topic: c.Topic, ProducerGroup: c.Group, TranStateTableOffset: queueOffsetMark, CommitLogOffset: logOffsetMark,
		CommitOrRollback: message.TransactionCommit, MsgID: id, TransactionID: id,
	})))
	if err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	f.opaqueAt = opaquePosition(f.b, f.binary)
	f.queueOffsetAt = bytes.Index(f.b, []byte(strconv.Itoa(queueOffsetMark)))
	f.logAt = bytes.Index(f.b, []byte(strconv.Itoa(logOffsetMark)))
	f.messageAt = bytes.Index(f.b, []byte(id)) + len(id) - seqDigits
	f.transactAt = bytes.LastIndex(f.b, []byte(id)) + len(id) - seqDigits
	if f.queueOffsetAt < 0 || f.logAt < 0 {
		return nil, fmt.Errorf("encode request: placeholder not found")
	}
	return f, nil
}

// patch changes the frame to commit message number seq of its connection.
func (f *endFrame) patch(opaque int32, queueOffset, logOffset, seq int64) {
	putOpaque(f.b[f.opaqueAt:], opaque, f.binary)
	putDecimal(f.b[f.queueOffsetAt:f.queueOffsetAt+offsetDigits], queueOffset)
	putDecimal(f.b[f.logAt:f.logAt+offsetDigits], logOffset)
	putHex(f.b[f.messageAt:f.messageAt+seqDigits], uint64(seq))
	putHex(f.b[f.transactAt:f.transactAt+seqDigits], uint64(seq))
}

func putDecimal(b []byte, v int64) {
	for i := len(b) - 1; i >= 0; i-- {
		b[i] = byte('0' + v%10)
		v /= 10
	}
}

func putHex(b []byte, v uint64) {
	for i := len(b) - 1; i >= 0; i-- {
		b[i] = "0123456789ABCDEF"[v&15]
		v >>= 4
	}
}

// filler returns a body of letters that is hard to compress and contains no
// placeholder.
func filler(size int) []byte {
	b := make([]byte, size)
	x := uint32(2463534242)
	for i := range b {
		x ^= x << 13
		x ^= x >> 17
		x ^= x << 5
		b[i] = 'a' + byte(x%26)
	}
	return b
}
