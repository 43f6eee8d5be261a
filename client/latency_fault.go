// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
)

// LatencyFaultTolerance decides which brokers a producer avoids because they fail or are slow. If no broker of a
// topic is available, the producer uses the unavailable brokers anyway. A message with a sharding key always goes
// to the queue of its key.
//
// The methods are called concurrently and must not block.
type LatencyFaultTolerance interface {
	// Record is called with the result of each attempt to send to a broker.
	Record(broker string, latency time.Duration, err error)
	// Available reports whether the producer may send messages to the broker.
	Available(broker string) bool
}

// FaultTolerance sets the rules by which the producer avoids failed or slow brokers. If f is nil, no broker is avoided.
// RocketMQ's Java client avoids brokers only if its setting sendLatencyFaultEnable is turned on.
//
// The default rules use the same times as RocketMQ. A broker is avoided:
//   - for 2 s after a response that took at least 550 ms,
//   - for 5 s after a response that took at least 1.8 s,
//   - for 6 s after a response that took at least 3 s,
//   - for 10 s after a response that took at least 5 s,
//   - for 30 s after a response that took at least 15 s,
//   - for 10 s after a failure.
//
// After a failover, the failures of the old master are forgotten, so the producer can use the new master at once.
func FaultTolerance(f LatencyFaultTolerance) ProducerOption {
	return producerOption(func(c *producerConfig) { c.faults = f })
}

// faults is the default LatencyFaultTolerance. This type corresponds to RocketMQ's class LatencyFaultToleranceImpl.
type faults struct {
	mu      sync.RWMutex
	until   map[string]time.Time // for each broker name, the time until which the broker is avoided
	masters map[string]string    // for each broker name, the last known address of its master
}

// penalties lists how long a producer avoids a broker after a slow response. The first row whose minLatency is reached
// applies. RocketMQ calls the two columns latencyMax and notAvailableDuration.
var penalties = []struct{ minLatency, avoidFor time.Duration }{
	{15 * time.Second, 30 * time.Second},
	{5 * time.Second, 10 * time.Second},
	{3 * time.Second, 6 * time.Second},
	{1800 * time.Millisecond, 5 * time.Second},
	{550 * time.Millisecond, 2 * time.Second},
}

// failureLatency is the minimum latency that is recorded for a failed send. The producer thus avoids a broker after a
// failure for at least as long as after a response that took 10 s (see penalties).
const failureLatency = 10 * time.Second

func newFaults() *faults {
	return &faults{until: map[string]time.Time{}, masters: map[string]string{}}
}

// routeChanged stops avoiding each broker group for which the route r shows a new master. The failures of the old
// master say nothing about the new master.
func (f *faults) routeChanged(r *route.Route) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, b := range r.Brokers {
		if addr := b.Master(); addr != "" && addr != f.masters[b.Name] {
			f.masters[b.Name] = addr
			delete(f.until, b.Name)
		}
	}
}

// Record implements LatencyFaultTolerance.
func (f *faults) Record(broker string, latency time.Duration, err error) {
	if err != nil || latency >= penalties[len(penalties)-1].minLatency {
		f.record(broker, latency, err, time.Now())
	}
}

// Available implements LatencyFaultTolerance.
func (f *faults) Available(broker string) bool { return f.available(broker, time.Now()) }

// record starts or extends the time for which a broker is avoided after a slow or failed send. Errors that are not the
// broker's fault, such as an illegal message, do not count as failures.
func (f *faults) record(broker string, latency time.Duration, err error, now time.Time) {
	if failed, ok := errors.AsType[*Error](err); ok && failed.retryable() && failed.Code != CodeNoBroker {
		latency = max(latency, failureLatency)
	}
	for _, p := range penalties {
		if latency >= p.minLatency {
			f.mu.Lock()
			defer f.mu.Unlock()
			// If the broker is already avoided until a later time, keep that time.
			if until := now.Add(p.avoidFor); until.After(f.until[broker]) {
				f.until[broker] = until
			}
			return
		}
	}
}

func (f *faults) available(broker string, now time.Time) bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return !now.Before(f.until[broker])
}
