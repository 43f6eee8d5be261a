// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"archive/tar"
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/archive"
	_ "github.com/goddard-mq/goddard/internal/testcluster/testrun" // for the level of the disk
	"github.com/goddard-mq/goddard/internal/wire/message"
)

func FuzzManifest(f *testing.F) {
	f.Add([]byte(`{"began":"2027-01-05T03:15:00.042Z","cluster":"c","metadata":{"name":"state/1","size":9},"secrets":{"name":"state/2","size":9},
		"groups":[{"name":"g","logBegin":4096,"logEnd":9000,"fileBytes":4096,"state":{"name":"state/3","size":9},"settings":{"fileReservedTime":"72"},
		"chunks":[{"name":"log/g/1","size":9,"from":4096,"to":8192},{"name":"log/g/2","size":9,"from":8192,"to":9000}],"archived":[{"name":"topics/g/t/1"}]}]}`))
	f.Add([]byte(`{"groups":[{"name":"g","logEnd":9000,"fileBytes":4096,"chunks":[{"from":9223372036854775000,"to":9223372036854775807}]}]}`))
	f.Add([]byte(`{"groups":[{"name":"..","fileBytes":4096}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := decodeManifest(data)
		if err != nil {
			return
		}
		for _, g := range m.Groups {
			if name := "store-" + g.Name; !filepath.IsLocal(name) || filepath.Base(name) != name {
				t.Errorf("group %q is restored outside of the directory", g.Name)
			}
			at := g.LogBegin
			for _, c := range g.Chunks {
				if c.From < at || c.To <= c.From || c.To > g.LogEnd || c.From/g.FileBytes != (c.To-1)/g.FileBytes {
					t.Errorf("the chunk from %d to %d is not behind %d in one file of the log", c.From, c.To, at)
				}
				at = c.To
			}
		}
		encoded, err := json.Marshal(m)
		if err != nil { // a time that cannot be written
			return
		}
		if again, err := decodeManifest(encoded); err != nil || again.ID() != m.ID() || !reflect.DeepEqual(again.objects(), m.objects()) {
			t.Errorf("%s is not decoded as before: %v", encoded, err)
		}
	})
}

func FuzzStateFiles(f *testing.F) {
	for _, name := range []string{"config/topics.json", "../outside.json"} {
		var packed bytes.Buffer
		w := tar.NewWriter(&packed)
		for _, name := range []string{name, "contents.json"} {
			const content = `{"topics":[{"name":"t","queues":[{"id":1,"first":2}]}],"objects":[{"name":"t/1","size":9}]}`
			_ = w.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))})
			_, _ = w.Write([]byte(content))
		}
		_ = w.Close()
		f.Add(packed.Bytes())
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		files, contents, err := unpack(data)
		size := 0
		for name, content := range files {
			if size += len(content); !filepath.IsLocal(name) || size > len(data) {
				t.Errorf("file %q, and %d bytes from %d", name, size, len(data))
			}
		}
		if (err == nil) != (contents != nil) {
			t.Errorf("contents %v, error %v", contents, err)
		}
	})
}

// Whatever a chunk has, a restore either fails or writes a log without gaps in which each record is at its physical offset.
func FuzzChunk(f *testing.F) {
	const from, to = 4096, 8192
	host := netip.MustParseAddrPort("127.0.0.1:1")
	var block []byte
	for _, at := range []int64{from, 5000, 5200, 5210} {
		block = message.AppendRecord(block, &message.Record{Topic: []byte("t"), PhysicalOffset: at, BornHost: host, StoreHost: host, Body: []byte("body")})
		f.Add(bytes.Clone(block))
	}
	f.Fuzz(func(t *testing.T, block []byte) {
		var log bytes.Buffer
		w := logWriter{Writer: bufio.NewWriter(&log), at: from}
		if eachRecord(block, from, to, w.add) != nil || w.finish(2*to, to) != nil {
			return
		}
		at := int64(from)
		if err := eachRecord(log.Bytes(), from, to, func(record []byte, r *message.Record) error {
			if r.PhysicalOffset != at {
				return fmt.Errorf("the record at %d has the physical offset %d", at, r.PhysicalOffset)
			}
			at += int64(len(record))
			return nil
		}); err != nil || at != to {
			t.Errorf("the log ends at %d: %v", at, err)
		}
	})
}

func FuzzChunkName(f *testing.F) {
	f.Add(fmt.Sprintf(chunkStem, 0, 4096, 4000, 77), int64(4200))
	f.Add("-1-5-0-0-", int64(9))
	f.Fuzz(func(t *testing.T, name string, size int64) {
		s, ok := parseChunk(name, archive.Ref{Size: size})
		if !ok {
			return
		}
		if again, _ := parseChunk(fmt.Sprintf(chunkStem, s.From, s.To, s.last, s.print), s.Ref); again != s || s.From < 0 || s.To <= s.From {
			t.Errorf("%q is %+v, and then %+v", name, s, again)
		}
	})
}

func FuzzSecrets(f *testing.F) {
	f.Add([]byte(`[{"kind":"user"}]`), uint16(40))
	f.Add([]byte{}, uint16(0))
	key := &Key{[]byte("a key that has thirty-two letters")}
	f.Fuzz(func(t *testing.T, text []byte, at uint16) {
		if opened, err := key.open(text); err == nil {
			t.Errorf("%x was not sealed, and is opened as %q", text, opened)
		}
		sealed, err := key.seal(text)
		if err != nil {
			t.Fatal(err)
		}
		if opened, err := key.open(sealed); err != nil || !bytes.Equal(opened, text) {
			t.Errorf("opened %q, %v", opened, err)
		}
		sealed[int(at)%len(sealed)] ^= 1
		if _, err := key.open(sealed); err == nil {
			t.Error("a changed text is opened")
		}
	})
}
