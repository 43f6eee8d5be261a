// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

// The order of a deletion lets a second run find all that an interrupted one has left:
//
//  1. The brokers stop auto-creation in the namespace.
//  2. The quota of each confined user goes, and then the user, whose clients are refused from then on.
//  3. The topics go, and with them the timed messages and transactions. So a lane has nothing left to give to its base.
//  4. The lanes go, and then the other groups. Steps 3 and 4 are repeated until no master lists anything.
//  5. The other quotas go.
//  6. The brokers remove the limits, and note the time. Findings from before that time are no longer shown.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A deletion gives up after maxIdleRounds rounds that have changed nothing. Brokers retire a lane in the background.
const (
	maxIdleRounds = 20
	idlePause     = 500 * time.Millisecond
)

// Holdings is what the deletion of a namespace removes.
type Holdings struct {
	Namespace string
	Masters   []admin.Broker
	Contents  []protocol.NamespaceContents // has the order of Masters
	Users     []string
	Quotas    []quota.Subject
	// Remaining has the users that stay, although they have entries for the namespace: they are not confined to it, or
	// come from a file.
	Remaining []string
}

// ReadHoldings returns what a namespace has in a cluster. It fails unless the master of each broker group answers.
func ReadHoldings(ctx context.Context, a *admin.Conn, t admin.Target, name string) (*Holdings, error) {
	if err := namespace.Check(name); err != nil {
		return nil, admin.Invalid("%v", err)
	}
	if !t.IsWhole() {
		return nil, admin.Invalid("a namespace cannot be deleted at one broker")
	}
	h := &Holdings{Namespace: name}
	if err := h.readContents(ctx, a, t, true); err != nil {
		return nil, err
	}
	return h, h.readAccess(ctx, a, t)
}

func (h *Holdings) readAccess(ctx context.Context, a *admin.Conn, t admin.Target) error {
	users, err := Users(ctx, a, t)
	if err != nil && !errors.Is(err, protocol.ErrAccessOff) {
		return err
	}
	quotas, err := Quotas(ctx, a, t)
	if err != nil && !errors.Is(err, ErrNoQuotas) {
		return err
	}
	h.choose(users.Users, quotas.Quotas)
	return nil
}

func (h *Holdings) readContents(ctx context.Context, a *admin.Conn, t admin.Target, count bool) (err error) {
	if h.Masters, err = a.Masters(ctx, t); err != nil {
		return err
	}
	if absent := a.AbsentBeside(t, h.Masters); len(absent) > 0 {
		return fmt.Errorf("the deletion of namespace %s needs all broker groups: %w", h.Namespace, &admin.AbsentError{Groups: absent})
	}
	h.Contents, err = admin.Each("list what namespace "+h.Namespace+" has", h.Masters, func(b admin.Broker) (protocol.NamespaceContents, error) {
		fields := header.Of(&protocol.NamespaceContentsHeader{Namespace: h.Namespace, Count: count})
		req := &remoting.Command{Code: protocol.GetNamespaceContents, Header: fields}
		contents, err := userrequest.Ask[protocol.NamespaceContents](ctx, a, b, req, nil)
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			err = errors.New("the broker cannot delete namespaces: upgrade it to this version of Goddard")
		}
		return contents, err
	})
	return err
}

// choose sets the users and quotas of the namespace.
func (h *Holdings) choose(users []auth.User, quotas []quota.Quota) {
	h.Users, h.Remaining, h.Quotas = nil, nil, nil
	allowsInside := func(e auth.Entry) bool {
		r := e.Resource
		return !e.Deny && (namespace.OfName(r.Name) == h.Namespace || r == auth.Resource{Kind: auth.Namespace, Name: h.Namespace})
	}
	for _, u := range users {
		switch confined, _ := u.Confinement(); {
		case confined == h.Namespace && u.File == "":
			h.Users = append(h.Users, u.Name)
		case slices.ContainsFunc(u.Entries, allowsInside):
			h.Remaining = append(h.Remaining, u.Name)
		}
	}
	for _, q := range quotas {
		var own bool
		switch q.Kind {
		case quota.User:
			own = slices.Contains(h.Users, q.Name)
		case quota.Topic, quota.Group:
			own = namespace.OwnsAlone(h.Namespace, q.Name, h.ownersOf)
		case quota.Namespace:
			own = q.Name == h.Namespace
		}
		if own {
			h.Quotas = append(h.Quotas, q.Subject)
		}
	}
}

// ownersOf stands in for the owners of an ambiguous retry topic, which only brokers know. Unless a broker has listed the
// topic, it counts as that of a group without a namespace.
func (h *Holdings) ownersOf(topic string) []string {
	if slices.Contains(h.Topics(), topic) {
		return nil
	}
	return []string{""}
}

// Empty reports whether the namespace has no topics, groups, users and quotas.
func (h *Holdings) Empty() bool {
	return len(h.Topics())+len(h.LightQueues())+len(h.Groups())+len(h.Users)+len(h.Quotas) == 0
}

// Topics returns the sorted names of the topics at all masters.
func (h *Holdings) Topics() []string {
	return h.Union(func(c *protocol.NamespaceContents) []string { return slices.Collect(maps.Keys(c.Topics)) })
}

// Union returns the sorted names that list returns for any master.
func (h *Holdings) Union(list func(*protocol.NamespaceContents) []string) (names []string) {
	for i := range h.Contents {
		names = append(names, list(&h.Contents[i])...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// LightQueues returns the sorted names of light message queues. Each master lists only its first ones.
func (h *Holdings) LightQueues() []string {
	return h.Union(func(c *protocol.NamespaceContents) []string { return c.LightQueues })
}

// Groups returns the names of the groups at all masters, the lanes first.
func (h *Holdings) Groups() []string {
	lanes := h.Union(func(c *protocol.NamespaceContents) []string { return c.Lanes })
	others := h.Union(func(c *protocol.NamespaceContents) []string { return c.Groups })
	return append(lanes, slices.DeleteFunc(others, func(name string) bool { return slices.Contains(lanes, name) })...)
}

// DeleteNamespace deletes all that the namespace of h has, also what it has got since h was read.
func DeleteNamespace(ctx context.Context, a *admin.Conn, t admin.Target, h Holdings) error {
	if err := h.mark(ctx, a, false); err != nil {
		return err
	}
	// An admin of the namespace can create users until it is deleted itself, so the users are listed twice.
	steps := []func(context.Context, *admin.Conn, admin.Target) error{h.deleteUsers, h.deleteUsers, h.deleteContents, h.deleteQuotas}
	for _, step := range steps {
		if err := step(ctx, a, t); err != nil {
			return fmt.Errorf("namespace %s is only partly deleted, so repeat the deletion: %w", h.Namespace, err)
		}
	}
	return h.mark(ctx, a, true)
}

// mark begins or finishes the deletion at all masters. Without shared metadata, each slave needs the request, too.
func (h *Holdings) mark(ctx context.Context, a *admin.Conn, finish bool) error {
	brokers := h.Masters
	if !a.Shared() {
		all, err := allBrokers(ctx, a, admin.Target{Cluster: h.Masters[0].Cluster})
		if err != nil {
			return err
		}
		brokers = slices.Concat(brokers, slices.DeleteFunc(all, func(b admin.Broker) bool { return slices.Contains(h.Masters, b) }))
	}
	for _, b := range brokers {
		fields := header.Of(&protocol.DeleteNamespaceHeader{Namespace: h.Namespace, Finish: finish})
		if _, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.DeleteNamespace, Header: fields}); err != nil {
			return fmt.Errorf("delete namespace %s at %s: %w", h.Namespace, b, err)
		}
	}
	return nil
}

func (h *Holdings) deleteUsers(ctx context.Context, a *admin.Conn, t admin.Target) error {
	if err := h.readAccess(ctx, a, t); err != nil {
		return err
	}
	for _, name := range h.Users {
		if subject := (quota.Subject{Kind: quota.User, Name: name}); slices.Contains(h.Quotas, subject) {
			if _, err := ChangeQuota(ctx, a, t, quota.Change{Subject: subject, Delete: true}); err != nil {
				return err
			}
		}
		if _, err := ChangeUser(ctx, a, t, auth.Command{Op: auth.OpDelete, Name: name}); err != nil {
			return fmt.Errorf("delete user %s: %w", name, err)
		}
	}
	return nil
}

func (h *Holdings) deleteQuotas(ctx context.Context, a *admin.Conn, t admin.Target) error {
	for _, subject := range h.Quotas {
		if subject.Kind == quota.User {
			continue
		}
		if _, err := ChangeQuota(ctx, a, t, quota.Change{Subject: subject, Delete: true}); err != nil {
			return err
		}
	}
	return nil
}

// deleteContents deletes topics and groups until no master lists any. The members of a group create its retry topic again
// for as long as the group exists.
func (h *Holdings) deleteContents(ctx context.Context, a *admin.Conn, t admin.Target) error {
	var before []string
	for idle := 0; ; {
		if err := h.readContents(ctx, a, t, false); err != nil {
			return err
		}
		left := slices.Concat(h.Topics(), h.LightQueues(), h.Groups())
		if len(left) == 0 {
			return nil
		}
		if slices.Equal(left, before) {
			idle++
			if idle > maxIdleRounds || !sleep.For(ctx, idlePause) {
				return errors.Join(ctx.Err(), fmt.Errorf("the brokers still have %s: stop the clients that create them", admin.FirstOf(left)))
			}
		}
		before = left
		if err := h.deleteListed(ctx, a, t); err != nil {
			return err
		}
	}
}

// deleteListed deletes the topics and groups in h.Contents. Not all of them have a route or settings.
func (h *Holdings) deleteListed(ctx context.Context, a *admin.Conn, t admin.Target) error {
	for _, topic := range slices.Concat(h.Topics(), h.LightQueues()) {
		err := admin.ErrNoTopic
		if !protocol.IsLMQ(topic) {
			_, err = topicadmin.DeleteTopic(ctx, a, t, topic)
		}
		if errors.Is(err, admin.ErrNoTopic) {
			req := &remoting.Command{Code: protocol.DeleteTopicInBroker, Header: header.Of(&protocol.TopicHeader{Topic: topic})}
			_, _, err = a.ChangeAll(ctx, "delete topic "+topic, h.Masters, true, req)
		}
		if err != nil {
			return err
		}
	}
	for _, group := range h.Groups() {
		fields := header.Of(&protocol.DeleteGroupHeader{GroupName: group, CleanOffset: true, RemoveOffset: true})
		req := &remoting.Command{Code: protocol.DeleteSubscriptionGroup, Header: fields}
		if _, _, err := a.ChangeAll(ctx, "delete group "+group, h.Masters, true, req); err != nil {
			return err
		}
	}
	return nil
}
