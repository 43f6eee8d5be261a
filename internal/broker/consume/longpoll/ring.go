// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package longpoll

// ringKind selects one of the rings that a pull is in.
type ringKind int

const (
	ofQueue ringKind = iota // pulls of the same queue
	ofConn                  // pulls of the same connection in the same shard
	ringKinds
)

// links are the neighbours of a pull in a ring.
type links struct{ prev, next *Pull }

// link appends p to the ring of a key. rings holds the first pull of each ring.
func link[K comparable](rings map[K]*Pull, kind ringKind, key K, p *Pull) {
	first := rings[key]
	if first == nil {
		p.rings[kind] = links{p, p}
		rings[key] = p
		return
	}
	last := first.rings[kind].prev
	p.rings[kind] = links{last, first}
	last.rings[kind].next = p
	first.rings[kind].prev = p
}

// unlink removes p from the ring of a key.
func unlink[K comparable](rings map[K]*Pull, kind ringKind, key K, p *Pull) {
	at := p.rings[kind]
	p.rings[kind] = links{}
	if at.next == p {
		delete(rings, key)
		return
	}
	at.prev.rings[kind].next, at.next.rings[kind].prev = at.next, at.prev
	if rings[key] == p {
		rings[key] = at.next
	}
}
