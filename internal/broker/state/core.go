// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"log/slog"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/store"
)

// Core holds the parts of a broker that most services and handlers use. They embed it in their dependencies, by value, so
// that a request follows no further pointer.
//
// A package that does not depend on this one anyway lists what it needs, because it would compile more slowly otherwise.
type Core struct {
	Logger  *slog.Logger
	Store   *store.Store
	Topics  *topic.Table
	Groups  *group.Table
	Members *group.Members
	Offsets *offset.Table
	Format  *dataformat.Gate
	State   *State
	Term    *statelog.Term
}

// Core returns the tables of s together with the open store.
func (s *State) Core(st *store.Store) Core {
	return Core{
		Logger:  s.log,
		Store:   st,
		Topics:  s.d.Topics,
		Groups:  s.d.Groups,
		Members: s.d.Members,
		Offsets: s.d.Offsets,
		Format:  s.d.Format,
		State:   s,
		Term:    s.term,
	}
}
