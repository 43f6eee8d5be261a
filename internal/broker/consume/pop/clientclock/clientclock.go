// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clientclock corrects the send times in the requests of POP consumers whose clocks are behind.
//
// A broker refuses a pop whose poll time has passed since it was sent, because nobody would receive the messages. The
// send time comes from the consumer's clock, so a single request cannot show whether it is late or the clock is behind.
// Several requests can: a wrong clock gives them all the same age, while requests that were held up arrive together.
package clientclock

import (
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/vsync"
)

const (
	// tolerance is the usual variation of the age of requests, in milliseconds.
	tolerance = 500
	// An offset is steady when steadyRequests in a row have shown it, over at least steadyTime milliseconds.
	steadyRequests = 3
	steadyTime     = 1000
)

// Conn is the connection of a consumer.
type Conn interface {
	RemoteAddr() string
	Done() <-chan struct{}
}

// Table holds the offsets of the clocks of consumers. It is safe for concurrent use.
type Table struct {
	Logger *slog.Logger
	Now    func() time.Time // returns the broker's time of day

	clocks vsync.Map // It has a *clock for each open Conn that has sent an old request.
	behind faultlog.Fault
}

// Correct returns the time by the broker's clock at which a request was sent. The result and born, the time in the
// request, are in Unix milliseconds. arrived is the value of time.Now when the request was read.
func (t *Table) Correct(conn Conn, born int64, arrived time.Time) int64 {
	if born <= 0 {
		return born
	}
	at := t.Now().Add(-time.Since(arrived)).UnixMilli()
	age := max(at-born, 0)
	c, known := t.clocks.Load(conn)
	if !known {
		if age <= tolerance {
			return born
		}
		c = t.add(conn)
	}
	offset, raised := c.(*clock).observe(at, age)
	if raised {
		t.behind.Failed(t.Logger, slog.LevelWarn,
			"the clock of a POP consumer seems to be behind, and the broker allows for that: synchronize the clock",
			"addr", conn.RemoteAddr(), "behind", time.Duration(offset)*time.Millisecond)
	}
	return born + offset
}

// add returns the entry of a connection, which lasts until the connection is closed.
func (t *Table) add(conn Conn) any {
	c, known := t.clocks.LoadOrStore(conn, new(clock))
	if !known {
		go func() {
			<-conn.Done()
			t.clocks.Delete(conn)
		}()
	}
	return c
}

// clock is what is known about the clock of one consumer. All times are in milliseconds.
type clock struct {
	mu     vsync.Mutex
	offset int64

	// These fields describe the latest series of requests with a similar age.
	requests int
	began    int64
	age      int64
}

// observe records the arrival time and the age of a request. It returns the offset, and whether that has just grown.
func (c *clock) observe(at, age int64) (offset int64, raised bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.requests == 0 || max(age-c.age, c.age-age) > tolerance {
		c.requests = 0
		c.began = at
		c.age = age
	}
	c.requests++
	steady := c.requests >= steadyRequests && at-c.began >= steadyTime
	raised = steady && age > c.offset+tolerance
	if raised || age < c.offset { // No request arrives before it was sent, so a lower age needs no confirmation.
		c.offset = age
	}
	return c.offset, raised
}
