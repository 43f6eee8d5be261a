// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package workers

import (
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forgetAfter is the time after which the home drops a report that was not repeated, for example because its master has failed.
const forgetAfter = 3 * repeatAfter

// ledger holds what the members of the groups whose home this master is have at each broker group. The zero value is empty.
type ledger struct {
	mu sync.Mutex
	// accounts has the entries of each member. Those that want credit are in the order in which they began to ask, so they take turns.
	accounts map[key][]*entry
}

// entry is the last request of a broker group for a member, with the credit that it has got added to Held.
type entry struct {
	protocol.CreditHeader
	answer func(granted int) // nil unless the request waits
	expiry *time.Timer
}

func (e *entry) end(granted int32) {
	if e.answer != nil {
		e.answer(int(granted))
		e.answer = nil
	}
}

// claim replaces the earlier request of a broker group. It calls answer once, perhaps later. answer must not block.
func (l *ledger) claim(h *protocol.CreditHeader, answer func(granted int)) {
	k, e := key{h.ConsumerGroup, h.MemberID}, &entry{CreditHeader: *h, answer: answer}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.accounts == nil {
		l.accounts = map[key][]*entry{}
	}
	entries := l.accounts[k]
	place := len(entries)
	if i := slices.IndexFunc(entries, func(old *entry) bool { return old.Broker == e.Broker }); i >= 0 {
		old := entries[i]
		old.end(0)
		old.expiry.Stop()
		entries = slices.Delete(entries, i, i+1)
		if place = len(entries); old.Want > 0 {
			place = i
		}
	}
	l.accounts[k] = slices.Insert(entries, place, e)
	if e.Held <= 0 && e.Want <= 0 {
		l.removeLocked(k, e)
		return
	}
	e.expiry = time.AfterFunc(forgetAfter, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.removeLocked(k, e)
	})
	l.grantLocked(k)
	if !e.Wait {
		e.end(0)
	}
}

func (l *ledger) removeLocked(k key, e *entry) {
	e.end(0)
	l.accounts[k] = slices.DeleteFunc(l.accounts[k], func(other *entry) bool { return other == e })
	l.grantLocked(k)
	if len(l.accounts[k]) == 0 {
		delete(l.accounts, k)
	}
}

// grantLocked divides the room of a member among the requests that wait for it.
func (l *ledger) grantLocked(k key) {
	entries, held := l.accounts[k], int32(0)
	for _, e := range entries {
		held += e.Held
	}
	for _, e := range entries {
		if granted := min(e.Want, e.Limit-held); granted > 0 && e.answer != nil {
			e.end(granted)
			held += granted
			e.Held, e.Want = e.Held+granted, 0
		}
	}
}
