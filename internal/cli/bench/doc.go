// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package bench generates load on a broker and measures throughput and latency. It
// implements the commands goddard bench produce and goddard bench consume.
//
// It works with any RocketMQ broker. Requests are encoded once and patched, which
// keeps its own CPU usage small.
//
// Depth is the number of requests in flight per connection. A closed loop sends the
// next request after a response. An open loop sends at a fixed rate and measures the
// latency from the scheduled time of a request, so that the result includes the time
// that requests had to wait while the broker stalled (coordinated omission).
package bench
