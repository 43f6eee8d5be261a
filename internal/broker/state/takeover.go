// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

// The one test for "can this copy take over?" has two parts: what the broker knows by itself, and what only its master can tell. A planned
// move needs both to be empty. After the death of a master, the test excludes nobody, and the new master logs what it lacks.

import (
	"cmp"
	"context"
	"errors"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Lacks returns what keeps a slave or a mirror from replacing its master without a loss, as far as that is known without a request. It does not block.
func (s *State) Lacks() []protocol.Lack {
	lacks := addLack(nil, protocol.LackTables, s.Unapplied())
	lacks = addLack(lacks, protocol.LackDisk, s.store.Writable())
	for _, t := range s.tables() {
		lacks = addLack(lacks, t.LackKind, inOrder(t.Lacks))
	}
	return lacks
}

// Compare returns what a comparison with the master adds to Lacks. It blocks.
func (s *State) Compare(ctx context.Context, m Master) (lacks []protocol.Lack) {
	if !m.Copying() || !s.Copied() {
		return addLack(nil, protocol.LackTables, errors.New("the messages and topics of the master are not being copied, or are far behind"))
	}
	for _, t := range s.tables() {
		if t.Compare != nil {
			lacks = addLack(lacks, t.LackKind, t.Compare(ctx, m))
		}
	}
	return lacks
}

func addLack(lacks []protocol.Lack, kind string, err error) []protocol.Lack {
	if err == nil {
		return lacks
	}
	return append(lacks, protocol.Lack{Kind: cmp.Or(kind, protocol.LackTables), Text: err.Error()})
}
