// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package commitlog

import (
	"bytes"
	"errors"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func outlineLog(t testing.TB, content []byte) *testLog {
	const fileSize = 64 << 10
	disk := faultfs.NewDisk()
	err := disk.MkdirAll("/log")
	f, fault := disk.Open("/log/"+segment.Name(0), os.O_RDWR|os.O_CREATE)
	if err = errors.Join(err, fault); err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt(append(content, make([]byte, fileSize-len(content))...), 0)
	if err = errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return newLog(t, disk, func(c *Config) { c.FileSize = fileSize })
}

// largeRecord is one of which Outline leaves the body out.
func largeRecord(change func(*message.Record)) []byte {
	r := message.Record{
		Topic: []byte("T"), Body: bytes.Repeat([]byte("b"), smallRecord), Properties: []byte("KEYS\x01k\x02"), BornHost: host, StoreHost: host,
		QueueID: 3, Flag: 4, QueueOffset: 5, BornTimestamp: 6, StoreTimestamp: 7, ReconsumeTimes: 8, PreparedOffset: 9,
	}
	change(&r)
	return message.AppendRecord(nil, &r)
}

// An outline is the record without its body.
func TestOutline(t *testing.T) {
	t.Parallel()
	v6 := netip.MustParseAddrPort("[2001:db8::1]:10911")
	for situation, change := range map[string]func(*message.Record){
		"large":               func(*message.Record) {},
		"small":               func(r *message.Record) { r.Body = []byte("b") },
		"without body":        func(r *message.Record) { r.Body = nil },
		"without properties":  func(r *message.Record) { r.Properties = nil },
		"with much behind it": func(r *message.Record) { r.Properties = bytes.Repeat([]byte("p"), message.MaxProperties) },
		"long topic":          func(r *message.Record) { r.Topic = []byte(strings.Repeat("t", 200)) },
		"IPv6 producer":       func(r *message.Record) { r.BornHost = v6 },
		"IPv6 everywhere":     func(r *message.Record) { r.BornHost, r.StoreHost = v6, v6 },
	} {
		t.Run(situation, func(t *testing.T) {
			l := outlineLog(t, largeRecord(change))
			var want, got message.Record
			if _, err := l.ReadRecord(nil, 0, &want); err != nil {
				t.Fatal(err)
			}
			want.Body = nil
			b, err := l.ReadWithoutBody([]byte("kept"), 0, &got)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); diff != "" {
				t.Error(diff)
			}
			if !bytes.HasPrefix(b, []byte("kept")) || len(b) > smallRecord+maxTail {
				t.Errorf("%d bytes were read", len(b))
			}
		})
	}
}

func FuzzOutline(f *testing.F) {
	f.Add(largeRecord(func(*message.Record) {}), int64(0))
	f.Add(largeRecord(func(r *message.Record) { r.Body = nil }), int64(1))
	negative := largeRecord(func(*message.Record) {})
	negative[84] = 0xFF
	f.Add(negative, int64(0))
	f.Fuzz(func(t *testing.T, content []byte, at int64) {
		l := outlineLog(t, bytes.Clone(content[:min(len(content), 64<<10)]))
		var whole, outline message.Record
		_, err := l.ReadRecord(nil, at, &whole)
		if _, fault := l.ReadWithoutBody(nil, at, &outline); err == nil && fault != nil {
			t.Fatalf("a record without an outline: %v", fault)
		}
		if err == nil && !bytes.Equal(whole.Properties, outline.Properties) {
			t.Fatalf("properties %q, want %q", outline.Properties, whole.Properties)
		}
	})
}
