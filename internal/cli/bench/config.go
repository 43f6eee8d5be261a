// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package bench

import (
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/tunnel"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// Target defines the broker and topic of a load, and its duration.
type Target struct {
	NameServers []string // HOST:PORT
	Broker      string   // HOST:PORT; if set, all load goes to this broker, and NameServers is ignored
	Topic       string
	Queues      int                 // queues per broker, if the topic must be created
	Connections int                 // total number, distributed over the brokers
	Binary      bool                // use binary headers instead of JSON
	TLS         *tls.Config         // nil: plain
	Credentials signing.Credentials // sign all requests

	Duration time.Duration // of the measurement; 0: until the context ends
	WarmUp   time.Duration // load before the measurement
	Progress time.Duration // interval of progress lines; 0: none

	network tunnel.DialFunc // replaces TCP and TLS in tests
	connect tunnel.DialFunc // set by newFinder
}

// ProduceConfig configures RunProduce.
type ProduceConfig struct {
	Target
	Group      string
	Depth      int     // requests in flight per connection
	Size       int     // size of a body, bytes
	Batch      int     // messages per request
	Rate       float64 // total messages per second; 0: closed loop
	Keys       int     // number of distinct KEYS; 0: no keys
	Tags       int     // number of distinct TAGS; 0: no tags
	Properties int     // number of additional properties of about 15 bytes
	NoWait     bool    // WAIT=false: the broker responds before the message is synced

	Transactions bool          // send half messages and commit them; both requests together count as one message
	Delay        time.Duration // deliver messages after this time; 0: immediately
	DelaySpread  time.Duration // distribute the delivery times evenly over this time after Delay
}

// ConsumeConfig configures RunConsume.
type ConsumeConfig struct {
	Target
	Group    string
	Follow   bool          // start at the end of each queue and wait for new messages; otherwise start at the beginning
	UntilEnd bool          // stop after the messages that existed at the start
	Max      int           // maximum number of messages per pull
	Hold     time.Duration // maximum time that the broker holds a pull without messages
}

// Limits against typing errors.
const (
	maxConnections = 100_000
	maxDepth       = 1 << 16
	maxBodyBytes   = 16 << 20
)

func defaultTarget() Target {
	return Target{Topic: "goddard-bench", Queues: 8, Connections: 4, Duration: 10 * time.Second, WarmUp: time.Second, Progress: time.Second}
}

// DefaultProduceConfig returns a closed loop of 4 connections with 32 requests of 1 KiB in flight each.
func DefaultProduceConfig() ProduceConfig {
	return ProduceConfig{Target: defaultTarget(), Group: "goddard-bench-producer", Depth: 32, Size: 1024, Batch: 1, Tags: 1, Keys: 1000}
}

// DefaultConsumeConfig returns a load that reads all queues from the beginning.
func DefaultConsumeConfig() ConsumeConfig {
	return ConsumeConfig{Target: defaultTarget(), Group: "goddard-bench-consumer", Max: 32, Hold: 15 * time.Second}
}

// faults collects the errors of a configuration.
type faults []error

func (f *faults) check(ok bool, format string, a ...any) {
	if !ok {
		*f = append(*f, fmt.Errorf(format, a...))
	}
}

func (c *Target) validate(f *faults) {
	f.check(c.Broker != "" || len(c.NameServers) > 0, "no name servers or broker specified")
	f.check(c.Topic != "", "no topic specified")
	f.check(c.Queues > 0, "%d queues: must be at least 1", c.Queues)
	f.check(c.Connections > 0 && c.Connections <= maxConnections, "%d connections: must be 1 to %d", c.Connections, maxConnections)
	f.check(c.Duration >= 0 && c.WarmUp >= 0, "duration and warm-up must not be negative")
}

// Validate returns all errors of the configuration.
func (c *ProduceConfig) Validate() error {
	var f faults
	c.validate(&f)
	f.check(c.Depth > 0 && c.Depth <= maxDepth, "depth %d: must be 1 to %d", c.Depth, maxDepth)
	f.check(c.Size >= 0 && c.Size <= maxBodyBytes, "size %d: must be 0 to %d bytes", c.Size, maxBodyBytes)
	f.check(c.Batch > 0 && c.Batch*max(c.Size, 1) <= maxBodyBytes, "batch %d: must be at least 1, and have at most %d bytes", c.Batch, maxBodyBytes)
	f.check(c.Rate >= 0, "rate %v must not be negative", c.Rate)
	f.check(c.Keys >= 0 && c.Tags >= 0 && c.Properties >= 0, "numbers of keys, tags and properties must not be negative")
	f.check(c.Tags <= maxTags, "%d tags: must be at most %d", c.Tags, maxTags)
	f.check(c.Delay >= 0 && c.DelaySpread >= 0, "delay and its spread must not be negative")
	f.check(!c.Transactions || c.Batch == 1, "batch %d: messages in transactions are sent one by one", c.Batch)
	f.check(c.Batch == 1 || !c.timed(), "batch %d: delayed messages are sent one by one", c.Batch)
	f.check(!c.Transactions || !c.timed(), "messages in transactions cannot be delayed")
	return errors.Join(f...)
}

// timed reports whether the messages have a delivery time.
func (c *ProduceConfig) timed() bool { return c.Delay > 0 || c.DelaySpread > 0 }

// Validate returns all errors of the configuration.
func (c *ConsumeConfig) Validate() error {
	var f faults
	c.validate(&f)
	f.check(c.Max > 0, "%d messages per pull: must be at least 1", c.Max)
	f.check(c.Hold >= 0, "hold must not be negative")
	f.check(!c.Follow || !c.UntilEnd, "cannot both follow new messages and stop at the end")
	return errors.Join(f...)
}
