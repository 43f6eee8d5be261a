// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build linux

// nullbroker answers every SEND frame of rmqload with success: the ceiling of a
// Go server on this machine. With -file it also appends each body to one file,
// and with -sync answers only after a group fdatasync: the ceiling of a durable one.
package main

import (
	"bufio"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
)

var (
	listen = flag.String("listen", "127.0.0.1:39886", "address")
	file   = flag.String("file", "", "append bodies here")
	doSync = flag.Bool("sync", false, "answer after fdatasync, grouped")
)

type waiter struct {
	out  chan<- []byte
	gone <-chan struct{} // closed when the connection has ended
	b    []byte
}

var (
	mu      sync.Mutex
	pos     int64
	f       *os.File
	waiting []waiter
	kick    = make(chan struct{}, 1)
	syncs   atomic.Int64
)

func syncer() {
	for range kick {
		mu.Lock()
		w := waiting
		waiting = nil
		mu.Unlock()
		if len(w) == 0 {
			continue
		}
		if err := syscall.Fdatasync(int(f.Fd())); err != nil {
			log.Fatal(err)
		}
		syncs.Add(1)
		for _, x := range w {
			select {
			case x.out <- x.b:
			case <-x.gone:
			}
		}
	}
}

func serve(c net.Conn) {
	defer c.Close()
	out := make(chan []byte, 1024)
	gone := make(chan struct{})
	defer close(gone)
	go func() {
		var bufs net.Buffers
		for {
			select {
			case b := <-out:
				bufs = append(bufs[:0], b)
			case <-gone:
				return
			}
			for len(bufs) < 256 && len(out) > 0 {
				bufs = append(bufs, <-out)
			}
			v := bufs
			_, _ = v.WriteTo(c) // after an error the reader ends, too
		}
	}()
	r := bufio.NewReaderSize(c, 256<<10)
	var buf []byte
	for {
		var l [8]byte
		if _, err := io.ReadFull(r, l[:]); err != nil {
			return
		}
		n := int(binary.BigEndian.Uint32(l[:])) - 4
		h := int(binary.BigEndian.Uint32(l[4:]))
		serializer, hl := h>>24, h&0xffffff
		if cap(buf) < n {
			buf = make([]byte, n)
		}
		buf = buf[:n]
		if _, err := io.ReadFull(r, buf); err != nil {
			return
		}
		var resp []byte
		if serializer == 1 {
			opaque := binary.BigEndian.Uint32(buf[5:])
			b := make([]byte, 0, 64)
			b = append(b, 0, 0, 0, 0, 1, 0, 0, 0)
			b = append(b, 0, 0, 0, 0, 0) // code 0, lang, version
			b = binary.BigEndian.AppendUint32(b, opaque)
			b = append(b, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0)
			binary.BigEndian.PutUint32(b, uint32(len(b)-4))
			b[7] = byte(len(b) - 8)
			resp = b
		} else {
			fmt.Println("binary frames only")
			return
		}
		if f != nil {
			body := buf[hl:]
			mu.Lock()
			p := pos
			pos += int64(len(body))
			if _, err := f.WriteAt(body, p); err != nil {
				log.Fatal(err)
			}
			if *doSync {
				waiting = append(waiting, waiter{out, gone, resp})
				mu.Unlock()
				select {
				case kick <- struct{}{}:
				default:
				}
				continue
			}
			mu.Unlock()
		}
		out <- resp
	}
}

func main() {
	flag.Parse()
	if *file != "" {
		var err error
		if f, err = os.Create(*file); err != nil {
			log.Fatal(err)
		}
		go syncer()
	}
	l, err := net.Listen("tcp", *listen)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("up", os.Getpid())
	for {
		c, err := l.Accept()
		if err != nil {
			log.Fatal(err)
		}
		go serve(c)
	}
}
