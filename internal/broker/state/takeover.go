// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// This file checks whether a slave, or a mirror (a broker that copies from another cluster), can take over from its
// master without losing data. The check has two parts. State.Lacks uses what the broker knows by itself, and
// State.Compare asks the master.
//
// If the slave or mirror lacks data, a planned change of the master is refused. A failover goes ahead even then,
// because the old master is gone. In that case the new master only logs which data it lacks.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Lacks returns the reasons why this broker cannot replace its master without losing data, for example that its disk is
// not writable. Lacks checks only this broker, and does not block. [State.Compare] finds further reasons by asking the
// master.
func (s *State) Lacks() []protocol.Lack {
	lacks := addLack(nil, protocol.LackTables, s.Unapplied())
	lacks = addLack(lacks, protocol.LackDisk, s.store.Writable())
	for _, c := range s.components() {
		lacks = addLack(lacks, c.LackKind, inOrder(c.Lacks))
	}
	return lacks
}

// Compare checks whether this broker could replace its master without losing data. It returns one entry for each
// problem, such as data that only the master has. It sends requests to the master, so it blocks. For the checks that
// need no request, see [State.Lacks].
//
// Each component can supply its own check in the field [Component.Compare]. For example, such checks compare the
// settings of the two brokers, and the offset ranges of their queues. The comparison may take any time, as long as
// the master keeps responding.
func (s *State) Compare(ctx context.Context, m Master) (lacks []protocol.Lack) {
	if !m.Copying() || !s.Copied() {
		err := errors.New("the messages and topics of the master are not being copied, or are far behind")
		return addLack(nil, protocol.LackTables, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watched := watchedMaster{m, time.AfterFunc(compareTimeout, func() { cancel(errCompareStalled) })}
	defer watched.stall.Stop()
	for _, c := range s.components() {
		if c.Compare == nil {
			continue
		}
		err := c.Compare(ctx, watched)
		if errors.Is(context.Cause(ctx), errCompareStalled) { // No operator may accept this as a loss of the component's kind.
			return addLack(lacks, protocol.LackTables, fmt.Errorf("%w, at the %s", errCompareStalled, c.Name))
		}
		lacks = addLack(lacks, c.LackKind, err)
	}
	return lacks
}

// compareTimeout is how long a comparison may last without a response of the master.
const compareTimeout = 2 * time.Minute

var errCompareStalled = errors.New("the comparison with its master has made no progress for two minutes")

// watchedMaster is a Master whose responses start the timeout of a comparison again.
type watchedMaster struct {
	Master
	stall *time.Timer
}

func (m watchedMaster) Call(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error) {
	resp, err := m.Master.Call(ctx, timeout, req)
	if err == nil || isRefusal(err) {
		m.stall.Reset(compareTimeout)
	}
	return resp, err
}

// LacksOfCopy returns the undelivered messages of this master that a copy lacks, if the copy's log begins at the given
// physical offset. It may block.
func (s *State) LacksOfCopy(logBegin int64) []protocol.Lack {
	if begin, _ := s.store.LogRange(); logBegin <= begin || !s.Leads() || logBegin <= s.Needs() {
		return nil
	}
	text := "delayed, timed or transactional messages that the master has not delivered yet were removed here: " +
		"wait for their delivery, or copy the master again with a larger disk"
	return []protocol.Lack{{Kind: protocol.LackQueues, Text: text}}
}

func addLack(lacks []protocol.Lack, kind string, err error) []protocol.Lack {
	if err == nil {
		return lacks
	}
	return append(lacks, protocol.Lack{Kind: cmp.Or(kind, protocol.LackTables), Text: err.Error()})
}
