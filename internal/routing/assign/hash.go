// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package assign

import (
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"slices"
	"sort"
	"strconv"
)

// defaultNodes is the default number of points of a member on the ring.
const defaultNodes = 10

// ConsistentHash places members on a ring and assigns each queue to the next
// member. Few queues move when a member joins or leaves, but the assignment is
// uneven, and some members may get no queues (RocketMQ:
// AllocateMessageQueueConsistentHash).
type ConsistentHash struct {
	// Nodes is the number of points of each member on the ring; 0 means 10. All
	// members must use the same number.
	Nodes int
}

// Name returns the name of the strategy.
func (ConsistentHash) Name() string { return NameConsistentHash }

// point is a position on the ring.
type point struct {
	hash   uint32
	member string
}

// Assign returns the queues of self.
func (h ConsistentHash) Assign(self string, queues []Queue, members []string) []Queue {
	return h.shares(queues, members)[self]
}

// shares returns the queues of all members.
func (h ConsistentHash) shares(queues []Queue, members []string) map[string][]Queue {
	if len(members) == 0 {
		return nil
	}
	ring, shares := h.ring(members), map[string][]Queue{}
	for _, q := range queues {
		at := ringHash(q.String()) // Java hashes the same text
		i := sort.Search(len(ring), func(i int) bool { return ring[i].hash >= at })
		owner := ring[i%len(ring)].member
		shares[owner] = append(shares[owner], q)
	}
	return shares
}

// ring returns the points of all members in order. If two points are equal, the
// later member owns it, as in RocketMQ.
func (h ConsistentHash) ring(members []string) []point {
	nodes := h.Nodes
	if nodes <= 0 {
		nodes = defaultNodes
	}
	owner := make(map[uint32]string, len(members)*nodes)
	for _, m := range members {
		for i := range nodes {
			owner[ringHash(m+"-"+strconv.Itoa(i))] = m
		}
	}
	ring := make([]point, 0, len(owner))
	for hash, m := range owner {
		ring = append(ring, point{hash, m})
	}
	slices.SortFunc(ring, func(a, b point) int { return cmp.Compare(a.hash, b.hash) })
	return ring
}

// ringHash returns the first four bytes of the MD5 sum.
func ringHash(key string) uint32 {
	sum := md5.Sum([]byte(key))
	return binary.BigEndian.Uint32(sum[:4])
}

var _ Strategy = ConsistentHash{}
