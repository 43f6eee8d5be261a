// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package message

import (
	"crypto/rand"
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"time"
)

// A unique id is created by the producer and identifies a message. It is written in upper-case hexadecimal:
//
//	address 4 or 16 | process id 2 | random 4 | ms since the start of the month 4 | counter 2
//
// The random part is different in each process: containers often have the same address and process id. In RocketMQ
// (MessageClientIDSetter) it is the hash of a class loader.
const uniqueTail = 6 // bytes that differ between the ids of a process

var unique = newUniqueSource()

type uniqueSource struct {
	fixed   []byte // common prefix of all ids, as text
	month   atomic.Pointer[month]
	counter atomic.Uint32
}

// month is a calendar month in local time, ms.
type month struct{ begin, end int64 }

func newUniqueSource() *uniqueSource {
	var raw [16 + 2 + 4]byte
	b := raw[:0]
	switch addr := hostAddr(); {
	case addr.Is4():
		a := addr.As4()
		b = append(b, a[:]...)
	case addr.Is6():
		a := addr.As16()
		b = append(b, a[:]...)
	default: // without a network, four bytes of the clock, as in RocketMQ
		b = binary.BigEndian.AppendUint32(b, uint32(time.Now().UnixMilli()))
	}
	b = binary.BigEndian.AppendUint16(b, uint16(os.Getpid()))
	n := len(b)
	b = b[:n+4]
	_, _ = rand.Read(b[n:]) // never fails

	u := &uniqueSource{fixed: appendHex(nil, b)}
	u.month.Store(monthOf(time.Now()))
	return u
}

// hostAddr returns an address of this machine. Like RocketMQ it prefers a global IPv6 address, then a public IPv4 address,
// then a private one.
func hostAddr() netip.Addr {
	addrs, _ := net.InterfaceAddrs()
	var best netip.Addr
	rank := 0
	for _, a := range addrs {
		ipNet, ok := a.(*net.IPNet)
		if !ok {
			continue
		}
		addr, ok := netip.AddrFromSlice(ipNet.IP)
		if !ok {
			continue
		}
		addr = addr.Unmap()
		r := 1
		switch {
		case !addr.IsGlobalUnicast():
			continue
		case addr.Is6():
			r = 3
		case !addr.IsPrivate():
			r = 2
		}
		if r > rank {
			best, rank = addr, r
		}
	}
	return best
}

func monthOf(t time.Time) *month {
	begin := time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, t.Location())
	return &month{begin.UnixMilli(), begin.AddDate(0, 1, 0).UnixMilli()}
}

// NewUniqueID returns a new unique id. It has 32 characters, or 56 if the machine has an IPv6 address.
func NewUniqueID() string { return string(AppendUniqueID(make([]byte, 0, IDLengthV6))) }

// AppendUniqueID appends a new unique id to dst.
func AppendUniqueID(dst []byte) []byte { return AppendUniqueIDAt(dst, time.Now()) }

// AppendUniqueIDAt is AppendUniqueID for a caller that knows the time, which is part of the id.
func AppendUniqueIDAt(dst []byte, now time.Time) []byte { return unique.append(dst, now) }

func (u *uniqueSource) append(dst []byte, now time.Time) []byte {
	ms := now.UnixMilli()
	m := u.month.Load()
	if ms >= m.end || ms < m.begin { // the clock may have been set back
		m = monthOf(now)
		u.month.Store(m)
	}
	var raw [uniqueTail]byte
	binary.BigEndian.PutUint32(raw[:], uint32(ms-m.begin))
	binary.BigEndian.PutUint16(raw[4:], uint16(u.counter.Add(1)-1))
	dst = append(dst, u.fixed...)
	return appendHex(dst, raw[:])
}
