// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// clientID returns the id of a new client, "ip@instance[@unit]". The id must be unique, because the queues of a
// consumer group are assigned by client id. Two members with the same id would choose the same queues. The default
// instance therefore contains the process id and a unique timestamp.
func (c *clusterConfig) clientID() string {
	ip, instance := c.clientIP, c.instance
	if ip == "" {
		ip = localIP()
	}
	if instance == "" {
		instance = fmt.Sprintf("%d#%d", os.Getpid(), uniqueNano())
	}
	id := ip + "@" + instance
	if c.unit != "" {
		id += "@" + c.unit
	}
	return id
}

var lastNano atomic.Int64

// uniqueNano returns the time in nanoseconds, and never the same value twice.
func uniqueNano() int64 {
	for {
		now, last := time.Now().UnixNano(), lastNano.Load()
		if now <= last {
			now = last + 1
		}
		if lastNano.CompareAndSwap(last, now) {
			return now
		}
	}
}

// localIP returns the first IPv4 address of this host, or the first IPv6 address if there is no IPv4 address. It skips
// loopback and link-local addresses. If no address is left, it returns 127.0.0.1.
func localIP() string {
	addrs, _ := net.InterfaceAddrs()
	var v6 string
	for _, a := range addrs {
		n, ok := a.(*net.IPNet)
		if !ok || n.IP.IsLoopback() || n.IP.IsLinkLocalUnicast() {
			continue
		}
		if v4 := n.IP.To4(); v4 != nil {
			return v4.String()
		}
		if v6 == "" {
			v6 = n.IP.String()
		}
	}
	if v6 != "" {
		return v6
	}
	return "127.0.0.1"
}
