// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package state

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
)

// Probe lets the tests of package broker, which run whole brokers, cause situations that otherwise depend on timing. Servers do not use it.
type Probe struct {
	*statelog.Applier
	s *State
}

// Probe returns the Probe of a state.
func (s *State) Probe() Probe { return Probe{s.applier, s} }

// Apply applies a state record that is not in the log.
func (p Probe) Apply(content []byte, physicalOffset int64) error {
	ForStore{p.s}.Found(content, physicalOffset)
	kind, change := statelog.Decode(content)
	return p.s.apply(kind, change, physicalOffset)
}

// Keep keeps an offset of a generation for the master.
func (p Probe) Keep(k offset.Kept) {
	p.s.kept.put(keptOffset{topic: k.Topic, group: k.Group, queue: k.Queue, generation: k.Generation}, k.Offset)
}

// Remove removes the table of a kind from the list, which is then like that of an earlier release.
func (p Probe) Remove(kind string) {
	p.s.setComponents(slices.DeleteFunc(slices.Clone(p.s.components()), func(c *Component) bool { return c.Kind == kind }))
}

// Components returns the list.
func (p Probe) Components() []*Component { return p.s.components() }
