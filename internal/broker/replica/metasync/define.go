// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

// Changes for several broker groups, which one master has decided in one step.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
)

// ErrLocal is returned if a change cannot be decided for the cluster. The brokers make it one by one.
var ErrLocal = errors.New("the change is not decided by the controllers")

// ErrRemoved is wrapped by the error about a decided topic or group that this broker does not have.
var ErrRemoved = errors.New("a deletion at this broker has undone the change: repeat the command")

// Edit is a change of one topic or group on several broker groups.
type Edit struct {
	Kind   metadata.Kind
	Name   string
	Groups []string // broker groups. Those that do not follow the metadata are skipped
	All    bool     // also all others that follow it
	// Settings returns the new settings on a broker group. old is nil if the group does not have the topic or consumer group.
	Settings func(old []byte) ([]byte, error)
}

func (e *Edit) concerns(group string) bool { return e.All || slices.Contains(e.Groups, group) }

// Decision is a change that the controllers have made.
type Decision struct {
	metadata.Position
	Groups []string // broker groups that apply it by themselves
}

// deciding returns the broker groups for which this master can have changes decided.
func (m *Master) deciding(ctx context.Context) ([]string, error) {
	if !m.Active() {
		return nil, ErrLocal
	}
	if err := m.d.Store.Sync(ctx); err != nil {
		return nil, err
	}
	all, uniform := m.brokerGroups()
	if !uniform {
		return nil, ErrLocal
	}
	if !m.ready.Load() { // it may have topics that the metadata lacks
		if err := m.nextRound(ctx); err != nil {
			return nil, errors.Join(ErrLocal, err)
		}
	}
	return all, nil
}

// Define makes edits, and the changes that more returns, in one decision. more may be nil. Errors are ErrLocal, those of Edit.Settings, and
// those of metadata.Store.Change.
func (m *Master) Define(ctx context.Context, edits []Edit, more func() []metadata.Op) (Decision, error) {
	if slices.ContainsFunc(edits, func(e Edit) bool { return !m.shared(item{e.Kind, e.Name}) }) {
		return Decision{}, ErrLocal
	}
	all, err := m.deciding(ctx)
	if err != nil {
		return Decision{}, err
	}
	byItem := make(map[item][]Edit, len(edits))
	for _, e := range edits {
		byItem[item{e.Kind, e.Name}] = append(byItem[item{e.Kind, e.Name}], e)
	}
	for {
		var ops []metadata.Op
		if more != nil {
			ops = more()
		}
		for i, list := range byItem {
			op, err := m.edit(i, list, all)
			if err != nil {
				return Decision{}, err
			}
			ops = append(ops, op...)
		}
		if m.d.Admit != nil {
			added, err := m.d.Admit(ops)
			if err != nil {
				return Decision{}, err
			}
			ops = append(ops, added...)
		}
		revision, err := m.d.Store.Change(ctx, ops...)
		if !errors.Is(err, metadata.ErrConflict) {
			// The store may already have later revisions, such as a report that replaces this decision.
			return Decision{metadata.Position{Source: m.d.Store.Position().Source, Revision: revision}, all}, err
		}
	}
}

// AwaitEdits is Await for a decision of Define. A master may have deleted or changed a topic or group while the
// controllers did not answer, and report that only after the decision. The error then wraps ErrRemoved or ErrOverruled.
func (m *Master) AwaitEdits(ctx context.Context, p metadata.Position, edits []Edit) error {
	if err := m.Await(ctx, p); err != nil {
		return err
	}
	for _, e := range edits {
		if !e.concerns(m.d.Group) {
			continue
		}
		missing := e.Kind == metadata.Topics && m.d.Topics.Get(e.Name) == nil || e.Kind == metadata.Groups && m.d.Groups.Get(e.Name) == nil
		if missing {
			return fmt.Errorf("%s %s: %w", e.Kind, e.Name, ErrRemoved)
		}
		if m.hasOverruled(item{e.Kind, e.Name}, p) {
			return fmt.Errorf("%s %s: %w", e.Kind, e.Name, ErrOverruled)
		}
	}
	return nil
}

// edit returns the Op for the edits of an item, or none if they concern no broker group in all.
func (m *Master) edit(i item, edits []Edit, all []string) ([]metadata.Op, error) {
	d := &metadata.Definition{Groups: []string{}}
	entry, exists := m.d.Store.Get(i.kind, i.name)
	if exists {
		d.Groups = nil
		if err := entry.Decode(d); err != nil {
			return nil, err
		}
	}
	changed := map[string][]byte{}
	for _, e := range edits {
		var last, result []byte // most broker groups have the same settings
		for _, g := range all {
			if !e.concerns(g) {
				continue
			}
			if old := d.On(g); result == nil || !bytes.Equal(old, last) {
				var err error
				if result, err = e.Settings(old); err != nil {
					return nil, err
				}
				last = old
			}
			changed[g] = result
		}
	}
	if len(changed) == 0 {
		return nil, nil
	}
	d.SetAll(changed, all)
	return []metadata.Op{put(i, d, all, true).If(entry.Revision)}, nil
}

// Delete records the deletion of a topic or group on all broker groups, for a consumer group with offsets also that of its progress. Errors
// are those of Define.
func (m *Master) Delete(ctx context.Context, kind metadata.Kind, name string, offsets bool) (Decision, error) {
	if !m.shared(item{kind, name}) {
		return Decision{}, ErrLocal
	}
	all, err := m.deciding(ctx)
	if err != nil {
		return Decision{}, err
	}
	ops := []metadata.Op{metadata.Delete(kind, name)}
	if offsets {
		ops = append(ops, metadata.Delete(groupOffsets, name))
	}
	_, err = m.d.Store.Change(ctx, ops...)
	return Decision{m.d.Store.Position(), all}, err
}
