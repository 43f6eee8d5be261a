// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestTextsOfExtras(t *testing.T) {
	t.Parallel()
	x := store.ExtUnit{TagsCode: 2598902, StoreTimestamp: 1796055028459, Bits: []byte{0, 2, 0, 16, 0, 128, 0, 0, 0, 0, 0, 0, 0, 0}}
	if got := extraText(&x); got != `{"filterBitMap":[0,2,0,16,0,-128,0,0,0,0,0,0,0,0],"msgStoreTime":1796055028459,"size":34,"tagsCode":2598902}` {
		t.Error(got)
	}
	if got := bitsText(x.Bits); got != "000000000000000000000000000000000000000000000000\n0000000000000000100000000000000000010000000000000000001000000000\n" {
		t.Errorf("%q", got)
	}
	x.Bits = nil
	if got := extraText(&x); got != `{"msgStoreTime":1796055028459,"size":20,"tagsCode":2598902}` {
		t.Error(got)
	}
}

func TestResetBodyOfCPlusPlusMembers(t *testing.T) {
	t.Parallel()
	table := map[protocol.MessageQueue]int64{{BrokerName: "b", QueueID: 1, Topic: "T"}: 5, {BrokerName: "b", QueueID: 0, Topic: "T"}: 4}
	const list = `{"offsetTable":[{"brokerName":"b","offset":4,"queueId":0,"topic":"T"},{"brokerName":"b","offset":5,"queueId":1,"topic":"T"}]}`
	if d := cmp.Diff(list, string(resetBody(remoting.LanguageCPP.String(), table))); d != "" {
		t.Error(d)
	}
	const objects = `{"offsetTable":{{"brokerName":"b","queueId":0,"topic":"T"}:4,{"brokerName":"b","queueId":1,"topic":"T"}:5}}`
	if d := cmp.Diff(objects, string(resetBody(remoting.LanguageGo.String(), table))); d != "" {
		t.Error(d)
	}
}

func TestRuntimeTexts(t *testing.T) {
	t.Parallel()
	if got := runtimeText(26*time.Hour + 3*time.Minute + 4*time.Second); got != "[ 1 days, 2 hours, 3 minutes, 4 seconds ]" {
		t.Error(got)
	}
	for n, want := range map[int64]string{0: "0 B", 1023: "1023 B", 1229: "1.2 KiB", 1 << 20: "1.0 MiB", 270582939648: "252.0 GiB", 1<<63 - 1: "8.0 EiB"} {
		if got := textvalue.FormatBytes(n); got != want {
			t.Errorf("%d: %q, want %q", n, got, want)
		}
	}
	info := &store.Info{PutTimes: [13]int64{90, 9, 0, 1}}
	if p, q := percentile(info, 0.99), percentile(info, 0.999); p != "10.00" || q != "100.00" {
		t.Errorf("percentiles %s, %s", p, q)
	}
	if p := percentile(new(store.Info), 0.99); p != "0.00" {
		t.Errorf("without a put %s", p)
	}
}
