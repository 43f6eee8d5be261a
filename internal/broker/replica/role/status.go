// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"errors"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// phase is a step on the way from slave to master.
//
//	following ──> promoting ──> leading <──> resigned
//
// A broker can also be replaced before it leads. Then it is resigned for good.
type phase int

const (
	following phase = iota // it copies a master, or waits for one
	promoting              // it prepares its tables
	leading                // it is the master
	resigned               // it was the master, and another broker is or will be
)

// status is the role of a broker at one moment. It is never modified.
type status struct {
	phase   phase
	refusal *protocol.Error // the response to new messages; nil if they are accepted. Also a master that leads can refuse them
}

// Responses to requests that the broker cannot serve in its role.
var (
	// ErrSlave is the response of a slave without controllers. Clients try another broker.
	ErrSlave = &protocol.Error{Code: protocol.SystemBusy, Remark: string(protocol.ErrRejected) + "this broker is a slave and accepts no messages: send to its master"}
	// ErrFollower also means that the request was not executed, so that it can be forwarded.
	ErrFollower = &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: string(protocol.MarkFollower)}
	ErrDeposed  = &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: string(protocol.MarkDeposed)}
	ErrIsolated = &protocol.Error{Code: protocol.ServiceNotAvailable, Remark: "this broker reaches neither the controllers nor all brokers that must have a message. If no other one has become the master, start more servers of the cluster: most of them must run"}
)

// advance changes the status if the broker is in the phase from, and reports whether it was.
func (m *member) advance(from, to phase, refusal *protocol.Error) bool {
	for {
		s := m.status.Load()
		if s.phase != from {
			return false
		}
		if next := (status{to, refusal}); *s == next || m.status.CompareAndSwap(s, &next) {
			return true
		}
	}
}

// IsMaster reports whether the broker is the master of its broker group, or was since it was opened. A slave copies the
// master: it accepts no messages from clients, and delivers no delayed ones.
func (m *member) IsMaster() bool { return m.status.Load().phase != following }

// Leads reports whether the broker is the master, with complete tables, and has not resigned.
func (m *member) Leads() bool { return m.status.Load().phase == leading }

// Resigned reports whether the broker has given up the master role. Its successor may not be elected yet.
func (m *member) Resigned() bool { return m.status.Load().phase == resigned }

// Refusal returns why the broker accepts no messages now, or nil.
func (m *member) Refusal() *protocol.Error {
	if refusal := m.status.Load().refusal; refusal != nil {
		return refusal
	}
	return m.serverRefusal()
}

func (m *member) serverRefusal() *protocol.Error {
	if m.d.Refusal == nil {
		return nil
	}
	return m.d.Refusal()
}

// Isolation returns ErrIsolated if the broker is a master that another one may have replaced, else nil.
func (m *member) Isolation() *protocol.Error {
	if m.Refusal() == ErrIsolated {
		return ErrIsolated
	}
	return nil
}

// Deposed reports whether an append failed with err because the broker lost its role. The new master may have the message.
func (m *member) Deposed(err error) bool { return errors.Is(err, ErrDeposed) }
