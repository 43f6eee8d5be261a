// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package main

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"encoding/binary"
	"flag"
	"fmt"
	"hash"
	"iter"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

var (
	count = flag.Int("n", 0, "flow: end early after so many messages (0: never); fill, drain: number of queues")
	key   = flag.String("key", "", "flow, fill, drain: USER:SECRET with which requests are signed")
)

const (
	answerTime = 2 * time.Minute
	systemBusy = 2
)

func fatal(what ...any) {
	fmt.Fprintln(os.Stderr, what...)
	os.Exit(1)
}

type request struct {
	code int
	ext  [][2]string
	body []byte
}

// link is a connection on which each request is encoded and signed anew. One goroutine uses it.
type link struct {
	net.Conn
	in   reader
	out  *bufio.Writer
	user string
	mac  hash.Hash // nil: no signatures
}

func connect(address string) *link {
	c := dial(address)
	l := &link{Conn: c, in: reader{r: bufio.NewReaderSize(c, 16<<10)}, out: bufio.NewWriterSize(c, 16<<10)}
	if user, secret, ok := strings.Cut(*key, ":"); ok {
		l.user, l.mac = user, hmac.New(sha1.New, []byte(secret))
	}
	return l
}

func (l *link) write(id int, r request) {
	if l.mac != nil {
		r.ext = append([][2]string{{"AccessKey", l.user}}, r.ext...)
		slices.SortFunc(r.ext, func(a, b [2]string) int { return strings.Compare(a[0], b[0]) })
		values := make([]byte, 0, 256)
		for _, field := range r.ext {
			values = append(values, field[1]...)
		}
		l.mac.Reset()
		l.mac.Write(values)
		l.mac.Write(r.body)
		r.ext = append(r.ext, [2]string{"Signature", base64.StdEncoding.EncodeToString(l.mac.Sum(nil))})
	}
	f, pos := frame(r.code, r.ext, r.body)
	patch(f, pos, opaqueBase+id)
	_, _ = l.out.Write(f) // After an error, reading the answer fails, too.
}

// read returns the next answer, whose body is valid until the next call. It sends what was written before it waits.
func (l *link) read(full bool) reply {
	if l.in.r.Buffered() == 0 {
		_ = l.SetDeadline(time.Now().Add(answerTime))
		_ = l.out.Flush()
	}
	rp, err := l.in.next(full)
	if err != nil {
		fatal("no answer:", err)
	}
	return rp
}

// call returns the answer to a request. A code other than 0 and the allowed ones ends the program.
func (l *link) call(r request, allowed ...int) reply {
	l.write(0, r)
	rp := l.read(true)
	if rp.Code != 0 && !slices.Contains(allowed, rp.Code) {
		fatal("request", r.code, "got code", rp.Code, rp.Remark)
	}
	return rp
}

// stream makes the requests of next, -depth at a time, and returns how often it has repeated one because the server was busy.
func (l *link) stream(next func() (request, bool)) (busy int64) {
	flying, open := make([]request, *depth), 0
	start := func(id int) {
		if r, ok := next(); ok {
			flying[id] = r
			l.write(id, r)
			open++
		}
	}
	for id := range flying {
		start(id)
	}
	for progress := time.Now(); open > 0; {
		rp := l.read(false)
		switch id := rp.Opaque - opaqueBase; {
		case rp.Code == 0:
			open, progress = open-1, time.Now()
			start(id)
		case rp.Code == systemBusy && time.Since(progress) < answerTime:
			busy++
			time.Sleep(10 * time.Millisecond)
			l.write(id, flying[id])
		default:
			fatal("request", flying[id].code, "got code", rp.Code)
		}
	}
	return busy
}

// No two messages have the same id, also in different runs: a deduplication window stores them all.
var (
	idPrefix = fmt.Sprintf("%016X", rand.Uint64())
	idCount  atomic.Uint64
)

func sendRequest(topic string, queue int, properties string, body []byte) request {
	properties += "UNIQ_KEY\x01" + idPrefix + strconv.FormatUint(1e15+idCount.Add(1), 10) + "\x02WAIT\x01true\x02"
	return request{310, [][2]string{{"a", "bench"}, {"b", topic}, {"c", "TBW102"}, {"d", "4"}, {"e", strconv.Itoa(queue)}, {"f", "0"},
		{"g", strconv.FormatInt(time.Now().UnixMilli(), 10)}, {"h", "0"}, {"i", properties}, {"j", "0"}, {"k", "false"}, {"m", "false"}}, body}
}

// pullRequest commits the offset from which it reads, as push consumers do. The broker holds it for holdMS if there is no message.
func pullRequest(group, topic string, queue int, offset string, holdMS int) request {
	return request{11, [][2]string{{"consumerGroup", group}, {"topic", topic}, {"queueId", strconv.Itoa(queue)}, {"queueOffset", offset},
		{"maxMsgNums", strconv.Itoa(*maxMsgs)}, {"sysFlag", strconv.Itoa(5 + 2*min(holdMS, 1))}, {"commitOffset", offset},
		{"suspendTimeoutMillis", strconv.Itoa(holdMS)}, {"subscription", "*"}, {"subVersion", "0"}, {"expressionType", "TAG"}}, nil}
}

// bodies returns the bodies of stored messages with IPv4 addresses.
func bodies(records []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for b := records; len(b) > 0 && yield(b[88:88+binary.BigEndian.Uint32(b[84:])]); {
			b = b[binary.BigEndian.Uint32(b):]
		}
	}
}
