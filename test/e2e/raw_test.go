// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// raw is a TCP connection for frames that package remoting would not send.
type raw struct{ *net.TCPConn }

func dialRaw(t testing.TB, addr string) raw {
	t.Helper()
	r, err := tryDialRaw(addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r
}

func tryDialRaw(addr string) (raw, error) {
	c, err := net.DialTimeout("tcp", addr, maxWait)
	if err != nil {
		return raw{}, err
	}
	_ = c.SetDeadline(time.Now().Add(maxWait))
	return raw{c.(*net.TCPConn)}, nil
}

// read reads one frame.
func (r raw) read() (*remoting.Command, error) {
	var length [4]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(length[:])
	if n > 16<<20 {
		return nil, fmt.Errorf("response of %d bytes", n)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	c := new(remoting.Command)
	if err := remoting.DecodeFrame(c, b); err != nil {
		return nil, err
	}
	return c, nil
}

// ended reads until the server closes the connection and returns what it read.
func (r raw) ended() ([]byte, error) {
	b, err := io.ReadAll(r)
	if errors.Is(err, syscall.ECONNRESET) {
		err = nil
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("the connection is still open: %w", err)
	}
	return b, err
}

// abort closes the connection with a reset, so that its port is free at once.
func (r raw) abort() {
	_ = r.SetLinger(0)
	_ = r.Close()
}

// frame encodes a request as a Java client does.
func frame(t testing.TB, f form, opaque int32, req *remoting.Command) []byte {
	t.Helper()
	c := *req
	c.Opaque, c.Serializer, c.Version, c.Language = opaque, f, 513, remoting.LanguageJava
	b, err := remoting.AppendFrame(nil, &c)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// frameOf returns a frame with the given serialization type, header and body.
func frameOf(f byte, head, body string) []byte {
	b := binary.BigEndian.AppendUint32(nil, uint32(4+len(head)+len(body)))
	b = binary.BigEndian.AppendUint32(b, uint32(f)<<24|uint32(len(head)))
	b = append(b, head...)
	return append(b, body...)
}

// jsonFrame returns a frame whose JSON header contains the given extFields.
func jsonFrame(code, opaque int32, extFields, body string) []byte {
	return frameOf(0, fmt.Sprintf(`{"code":%d,"extFields":%s,"flag":0,"language":"JAVA","opaque":%d,"serializeTypeCurrentRPC":"JSON","version":513}`,
		code, extFields, opaque), body)
}
