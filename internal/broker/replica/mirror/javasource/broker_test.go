// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package javasource

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/replica/mirror"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const storeTime = 1_790_000_000_000

// javaBroker answers like a Java broker with one queue. test/interop/conformance has the tests with real brokers.
type javaBroker struct {
	settings map[string]string
	fileSize int
	header   int // before new records
	log      []byte
	records  []message.Record

	begin, uncommitted int
	started            int64
	ha                 *protocol.HAStatus // nil: RocketMQ 4
	noQueue            bool               // the topic was deleted
	onlyRecords        bool               // chunks are refused

	views, sent, largest int
}

func newJavaBroker(kind string, fileSize int) *javaBroker {
	b := &javaBroker{fileSize: fileSize, settings: map[string]string{
		"mappedFileSizeCommitLog": strconv.Itoa(fileSize), "brokerId": "0", "brokerRole": "SYNC_MASTER",
		"enableDLegerCommitLog": fmt.Sprint(kind == kindDLedger), "enableControllerMode": fmt.Sprint(kind == kindController),
	}}
	if kind == kindDLedger {
		b.header = entryHeader
	}
	return b
}

// emptyRecord is the size of a record of add without body and properties.
const emptyRecord = 92

// add stores a message with so many bytes of body and properties.
func (b *javaBroker) add(body, properties int) {
	host := netip.MustParseAddrPort("127.0.0.1:10911")
	r := message.Record{
		Topic: []byte("T"), QueueOffset: int64(len(b.records)), BornHost: host, StoreHost: host, StoreTimestamp: storeTime,
		Body: bytes.Repeat([]byte{byte(len(b.records))}, body), Properties: []byte("k\x01" + strings.Repeat("v", properties))[:properties],
	}
	size := message.RecordSize(&r)
	if b.header+size+message.BlankSize > b.fileSize-len(b.log)%b.fileSize {
		b.endFile()
	}
	if b.header > 0 {
		b.appendWords(b.header, 1, uint32(b.header+size))
	}
	r.PhysicalOffset = int64(len(b.log))
	b.log, b.records = message.AppendRecord(b.log, &r), append(b.records, r)
}

func (b *javaBroker) addRandom(random *rand.Rand, n int) {
	for range n {
		properties := random.IntN(200)
		if random.IntN(10) == 0 {
			properties = message.MaxProperties - random.IntN(2*entryHeader)
		}
		b.add(random.IntN(1<<random.IntN(14)), properties)
	}
}

func (b *javaBroker) endFile() {
	if rest := b.fileSize - len(b.log)%b.fileSize; b.header > 0 {
		b.appendWords(rest, 0xFFFFFFFF, uint32(rest))
	} else {
		b.appendWords(rest, uint32(rest), message.MagicBlank)
	}
}

// appendWords appends size bytes: two numbers and zeros.
func (b *javaBroker) appendWords(size int, first, second uint32) {
	b.log = append(binary.BigEndian.AppendUint64(b.log, uint64(first)<<32|uint64(second)), make([]byte, size-8)...)
}

func (b *javaBroker) call(_ context.Context, _ time.Duration, req *remoting.Command) (*remoting.Command, error) {
	number := func(name string) int {
		n, _ := strconv.Atoi(header.Collect(req.Header).Text(name))
		return n
	}
	var body any
	switch {
	case req.Code == protocol.ViewMessageByID:
		return b.view(number("offset")), nil
	case req.Code == protocol.GetBrokerConfig:
		return &remoting.Command{Body: fmt.Appendf(nil, "brokerId=%s\nbrokerRole=%s\n", b.settings["brokerId"], b.settings["brokerRole"])}, nil
	case req.Code == protocol.GetBrokerRuntimeInfo:
		body = &protocol.KVTable{Table: map[string]string{
			"commitLogMinOffset": fmt.Sprint(b.begin), "commitLogMaxOffset": fmt.Sprint(len(b.log) - b.uncommitted), "bootTimestamp": fmt.Sprint(b.started),
		}}
	case req.Code == protocol.GetBrokerHAStatus && b.ha != nil:
		b.ha.MasterLogEnd, body = int64(len(b.log)), b.ha
	case req.Code == protocol.QueryConsumeQueue && !b.noQueue && number("index") < len(b.records):
		body = &protocol.ConsumeQueueData{QueueData: []protocol.ConsumeQueueEntry{{PhysicOffset: b.records[number("index")].PhysicalOffset}}}
	default:
		return &remoting.Command{Code: protocol.SystemError}, nil
	}
	return &remoting.Command{Body: javajson.Marshal(body, javajson.Bare)}, nil
}

func (b *javaBroker) view(pos int) *remoting.Command {
	b.views++
	end := min(len(b.log), (pos/b.fileSize+1)*b.fileSize)
	if pos < b.begin || pos+4 > end || b.onlyRecords && !slices.ContainsFunc(b.records, func(r message.Record) bool { return r.PhysicalOffset == int64(pos) }) {
		return &remoting.Command{Code: protocol.SystemError}
	}
	size := int(int32(binary.BigEndian.Uint32(b.log[pos:])))
	if size < 0 || size > end-pos {
		return &remoting.Command{Code: protocol.SystemError}
	}
	b.sent, b.largest = b.sent+size, max(b.largest, size)
	return &remoting.Command{Body: bytes.Clone(b.log[pos : pos+size])}
}

func (b *javaBroker) open(t *testing.T) mirror.Source {
	t.Helper()
	s, err := Open(t.Context(), mirror.Link{Settings: b.settings, FileSize: int64(b.fileSize), Call: b.call})
	if err != nil {
		t.Fatal(err)
	}
	return s
}
