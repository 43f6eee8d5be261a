// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package bench generates load on a broker and measures throughput and latency. It implements the commands "goddard
// bench produce" and "goddard bench consume", and works with any RocketMQ broker.
//
// To use little CPU time itself, the package encodes a request once. Before each send, it overwrites only the bytes
// that change from one request to the next.
//
// A connection can have several requests that wait for their responses. The number of these requests is called the
// depth. There are two ways to generate load:
//
//   - A closed loop sends the next request when a response arrives.
//   - An open loop sends requests at a fixed rate. It measures the latency from the time at which a request was
//     scheduled, not from the time at which it was sent. If the broker stalls, requests are sent late, and this
//     delay must count as latency too. Leaving it out is the measuring error known as coordinated omission.
package bench
