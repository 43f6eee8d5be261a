// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package testport

import (
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
)

// Claimed ports are below the range that systems use for outgoing connections and for port 0.
const firstPort, portSpan = 15_000, 17_000

// Ports are given out in turn from a random start. So a port is used again as late as possible: a client of an earlier test may still connect to it.
var (
	start = rand.IntN(portSpan)
	tried atomic.Int64
)

// Addr returns the loopback address with a port.
func Addr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// Claim returns a free port for a server in another process. The ports at the given distances from that port are free, too. Until the test
// ends, no other test gets these ports, not even in another process.
func Claim(t testing.TB, around ...int) int {
	t.Helper()
	distances := slices.Compact(slices.Sorted(slices.Values(append([]int{0}, around...))))
	highest := distances[len(distances)-1]
	for range portSpan {
		last := firstPort + (start+int(tried.Add(int64(highest-distances[0]+1))))%portSpan
		if port := last - highest; claim(t, port, distances) {
			return port
		}
	}
	t.Fatal("no free ports")
	return 0
}

// ClaimBrokers claims all ports that the brokers of one server open, and returns the main port of the first broker.
// A broker's fast port is two below its main port. Its replication port is one above, even with haListenPort=0.
// The ports of each further broker are 10 higher.
func ClaimBrokers(t testing.TB, brokers int) int {
	t.Helper()
	var around []int
	for i := range brokers {
		around = append(around, 10*i-2, 10*i, 10*i+1)
	}
	return Claim(t, around...)
}

// claim claims all of the ports or none. The UDP port with the same number is the lock of a port.
func claim(t testing.TB, port int, distances []int) bool {
	var locks []io.Closer
	release := func() {
		for _, lock := range locks {
			_ = lock.Close()
		}
	}
	for _, distance := range distances {
		lock, err := net.ListenPacket("udp", Addr(port+distance))
		if err == nil {
			locks = append(locks, lock)
		}
		if err != nil || !isFree(port+distance) {
			release()
			return false
		}
	}
	t.Cleanup(release)
	return true
}
