// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespacelimit

// The deletion of a namespace leaves a mark in the metadata. It keeps the clients that still run from auto-creating
// their topics and groups again, during the deletion and afterwards.

import (
	"cmp"
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// maxMarks is the number of deletions that are remembered.
const maxMarks = 1000

// BeginDeletion stops auto-creation in a namespace, and blocks until that is durable. It can be repeated.
func (l *Limiter) BeginDeletion(ctx context.Context, name string) error {
	if err := l.Store.Sync(ctx); err != nil {
		return err
	}
	ops := []metadata.Op{metadata.Put(metadata.DeletedNamespaces, name, metadata.DeletedNamespace{})}
	others := slices.DeleteFunc(slices.Clone(l.Store.List(metadata.DeletedNamespaces)), func(e metadata.Entry) bool { return e.Key == name })
	if len(others) >= maxMarks {
		oldest := slices.MinFunc(others, func(a, b metadata.Entry) int { return cmp.Compare(a.Revision, b.Revision) })
		ops = append(ops, metadata.Delete(metadata.DeletedNamespaces, oldest.Key))
	}
	_, err := l.Store.Change(ctx, ops...)
	return err
}

// FinishDeletion removes the limits of a namespace, and lets a new topic or limit bring the namespace back. It does nothing
// unless a deletion is under way.
func (l *Limiter) FinishDeletion(ctx context.Context, name string) error {
	if err := l.Store.Sync(ctx); err != nil {
		return err
	}
	if mark, found := l.Store.DeletedNamespace(name); !found || !mark.Finished.IsZero() {
		return nil
	}
	mark := metadata.DeletedNamespace{Finished: l.Store.Now()}
	_, err := l.Store.Change(ctx, metadata.Delete(metadata.NamespaceLimits, name), metadata.Put(metadata.DeletedNamespaces, name, mark))
	return err
}

// Knows reports whether a namespace has limits of its own, or the mark of a deletion.
func (l *Limiter) Knows(name string) bool {
	_, marked := l.Store.DeletedNamespace(name)
	return marked || l.entry(name).revision != 0
}

// CheckAutoCreation returns a *protocol.Error if a topic or group is in a deleted namespace. It does not block.
func (l *Limiter) CheckAutoCreation(fullName string) error {
	name := namespace.OfName(fullName)
	mark, found := l.Store.DeletedNamespace(name)
	switch {
	case !found:
		return nil
	case mark.Finished.IsZero():
		return protocol.Errorf(protocol.TopicNotExist, "%s is not created, because namespace %s is being deleted: "+
			"if that was interrupted, repeat 'goddard namespace delete %[2]s'", fullName, name)
	case l.entry(name).revision != 0 || l.usages(name)[name].total().Topics > 0:
		return nil
	}
	return protocol.Errorf(protocol.TopicNotExist, "%s is not created, because namespace %s was deleted: "+
		"to use the namespace again, create a topic in it with 'goddard topic create'", fullName, name)
}
