// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// fileStart is a FileBody with the first bytes of a file.
type fileStart struct {
	file vfs.File
	size int
}

func (f fileStart) Len() int { return f.size }

func (f fileStart) SendTo(socket uintptr) int {
	return f.file.(vfs.Sender).SendTo(socket, 0, f.size)
}

func (f fileStart) ReadEnd(b []byte) error {
	_, err := f.file.ReadAt(b, int64(f.size-len(b)))
	return err
}

// serveFile starts a server that answers each request on a goroutine of its own, with as many bytes of a file as the request asks for.
func serveFile(t *testing.T, size int, change func(*Config)) (addr string, content []byte) {
	t.Helper()
	path, content := filepath.Join(t.TempDir(), "f"), make([]byte, size)
	_, _ = rand.Read(content)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := vfs.OS.Open(path, os.O_RDONLY)
	if err != nil {
		t.Fatal(err)
	}
	var answering sync.WaitGroup
	t.Cleanup(func() {
		answering.Wait()
		_ = file.Close()
	})
	addr, _ = serve(t, handlerFunc(func(x *Exchange) {
		to, n := x.ReplyTo(), int(binary.BigEndian.Uint32(x.Request.Body))
		answering.Go(func() { to.Send(&Command{File: fileStart{file, n}}) })
	}), change)
	return addr, content
}

func sizeBody(n int) []byte { return binary.BigEndian.AppendUint32(nil, uint32(n)) }

// The socket accepts only a part of the large bodies, and the others find another goroutine writing.
func TestFileBodiesToASlowPeer(t *testing.T) {
	t.Parallel()
	addr, content := serveFile(t, 12<<20, func(c *Config) { c.OutgoingLimit = 1 << 30 })
	p := dial(t, addr)
	for _, sizes := range [][]int{{1}, {100_000}, {12 << 20}, {3, 5 << 20, 7, 12 << 20, 50, 1 << 20}} {
		for i, n := range sizes {
			p.send(request(t, 1, int32(i), Binary, string(sizeBody(n))))
		}
		for range sizes {
			if got := p.read(); !bytes.Equal(got.Body, content[:sizes[got.Opaque]]) {
				t.Fatalf("answer %d of %v: %d bytes that differ from the file", got.Opaque, sizes, len(got.Body))
			}
		}
	}
}

// A file that is too short must not leave a part of a frame on a connection that goes on.
func TestFileBodyWithAndWithoutTLS(t *testing.T) {
	t.Parallel()
	server, client := certificate(t)
	addr, content := serveFile(t, 100_000, func(c *Config) { c.TLS = server })
	for _, conf := range []*tls.Config{client, nil} {
		cfg := DefaultConfig()
		cfg.TLS = conf
		c := NewClient(nil, nil, cfg)
		defer c.Close()
		for _, n := range []int{len(content), len(content) + 1, 10} {
			resp, err := c.Call(bounded(t), addr, &Command{Code: 1, Body: sizeBody(n)})
			if n <= len(content) && (err != nil || !bytes.Equal(resp.Body, content[:n])) {
				t.Errorf("TLS %t, %d bytes: %v", conf != nil, n, err)
			}
			if n > len(content) && !errors.Is(err, ErrClosed) && (err != nil || resp.Code != codeSystemError) {
				t.Errorf("TLS %t, beyond the end of the file: %v", conf != nil, err)
			}
		}
	}
}
