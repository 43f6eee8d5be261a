// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"bytes"
	"net/netip"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func TestStoredBatchIsTakenApart(t *testing.T) {
	t.Parallel()
	item := func(body string) []byte {
		return message.AppendBatchItem(nil, message.BatchItem{Flag: 3, Body: []byte(body), Properties: message.AppendProperty(nil, "UNIQ_KEY", "id-"+body)})
	}
	host := netip.MustParseAddrPort("127.0.0.1:10911")
	record := message.Record{
		Topic: []byte("T"), QueueID: 1, QueueOffset: 10, SysFlag: message.FlagInnerBatch | message.FlagNeedUnwrap,
		BornHost: host, StoreHost: host, Body: bytes.Join([][]byte{item("a"), item("b")}, nil),
	}
	raw := message.AppendRecord(nil, &record)
	all, err := readStored(raw, "broker-a")
	if err != nil || len(all) != 2 {
		t.Fatalf("%v, %v", all, err)
	}
	if m := all[1]; m.Place() != (topicadmin.Place{Broker: "broker-a", QueueID: 1, Offset: 11}) || m.ID() != "id-b" || string(m.Body) != "b" || m.Flag != 3 {
		t.Errorf("%+v", m)
	}
	record.Body = record.Body[:len(record.Body)-3]
	record.BodyCRC = 0
	if _, err := readStored(message.AppendRecord(nil, &record), "b"); err == nil || !strings.Contains(err.Error(), "b:1@10") {
		t.Errorf("a batch cut off: %v", err)
	}
}
