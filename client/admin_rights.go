// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Action is something that a user does with a resource.
type Action string

// These are the actions that a [Right] can allow or deny. A producer needs ActionPub on its topic. A consumer needs
// ActionSub on its topic and on its group.
const (
	ActionPub    Action = "Pub"
	ActionSub    Action = "Sub"
	ActionCreate Action = "Create"
	ActionUpdate Action = "Update"
	ActionDelete Action = "Delete"
	ActionGet    Action = "Get"
	ActionList   Action = "List"
	ActionAll    Action = "All"
)

// Right allows or denies actions on a resource.
type Right struct {
	// Resource is "Topic:NAME", "Group:NAME", "Cluster:NAME" or "*". A name that ends with * is a prefix. With the
	// option [Namespace], only topics and groups can be named, and the client adds the namespace to their names.
	Resource string
	Actions  []Action
	// Sources limits the right to clients at these addresses, such as "10.0.0.0/8". Nil means all addresses.
	Sources []string
	// Deny forbids the actions instead of allowing them.
	Deny bool
}

// TopicRight builds a [Right] that allows the given actions on a topic. Pass it to [Admin.Grant] or [Admin.Revoke].
func TopicRight(topic string, actions ...Action) Right {
	return Right{Resource: "Topic:" + topic, Actions: actions}
}

// GroupRight builds a [Right] that allows the given actions on a consumer group. Pass it to [Admin.Grant] or
// [Admin.Revoke].
func GroupRight(group string, actions ...Action) Right {
	return Right{Resource: "Group:" + group, Actions: actions}
}

// Grant adds rights to an existing user.
func (a *Admin) Grant(ctx context.Context, user string, rights ...Right) error {
	entries, err := a.entriesOf(rights)
	if err != nil {
		return invalid("grant rights to user "+user, err)
	}
	_, err = a.changeUser(ctx, userrequest.Command{Op: "grant", Name: user, Entries: entries})
	return err
}

// Revoke takes rights away from a user. It removes only the actions that you list, and only from rights with exactly
// the same [Right.Resource]. For example, revoking [ActionPub] on "Topic:orders" does not change a right on
// "Topic:ord*". That right, or the user's role, may still allow the user to send to the topic.
//
// Each right that you pass must match a right that the user has. Two rights match if they have the same Resource, the
// same [Right.Deny], and at least one action in common. [Right.Sources] is not compared. If any right has no match,
// Revoke changes nothing, and returns an error with the code [CodeNotFound].
func (a *Admin) Revoke(ctx context.Context, user string, rights ...Right) error {
	op := "revoke rights of user " + user
	entries, err := a.entriesOf(rights)
	if err != nil {
		return invalid(op, err)
	}
	users, err := a.Users(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(users, func(u User) bool { return u.Name == user })
	for _, r := range rightsOf(entries) {
		if i < 0 || !slices.ContainsFunc(users[i].Rights, r.overlaps) {
			err := fmt.Errorf("the user has no right %v on %s", r.Actions, r.Resource)
			return &Error{Code: CodeNotFound, Op: op, Err: err, explained: true}
		}
	}
	_, err = a.changeUser(ctx, userrequest.Command{Op: "revoke", Name: user, Entries: entries})
	return err
}

// overlaps reports whether revoking r would take something away from a right that the user holds. The two rights must
// have the same Resource and Deny, and at least one action in common.
func (r Right) overlaps(held Right) bool {
	isHeld := func(action Action) bool {
		return action == ActionAll || slices.Contains(held.Actions, action) || slices.Contains(held.Actions, ActionAll)
	}
	return r.Resource == held.Resource && r.Deny == held.Deny && slices.ContainsFunc(r.Actions, isHeld)
}

// entriesOf converts rights to the entries of a request that grants or revokes them.
func (a *Admin) entriesOf(rights []Right) (entries []userrequest.Entry, err error) {
	for _, r := range rights {
		var actions []string
		for _, action := range r.Actions {
			actions = append(actions, string(action))
		}
		entry := userrequest.Entry{Actions: strings.Join(actions, ","), Sources: r.Sources, Deny: r.Deny}
		if entry.Resource, err = a.fullResource(r.Resource); err != nil {
			return nil, fmt.Errorf("resource %.80q: %w", r.Resource, err)
		}
		entries = append(entries, entry)
	}
	return entries, nil
}

// fullResource adds the client's namespace to the name in a Right.Resource. For example, "Topic:orders" becomes
// "Topic:test%orders". It returns an error for an invalid topic or group name, because a right on that name would have
// no effect.
func (a *Admin) fullResource(resource string) (string, error) {
	kind, name, _ := strings.Cut(resource, ":")
	check := map[string]func(string) error{"Topic": protocol.CheckTopic, "Group": protocol.CheckGroup}[kind]
	switch {
	case check == nil && a.cfg.cluster.namespace != "":
		return "", errors.New("in a namespace, want Topic:NAME or Group:NAME")
	case check == nil:
		return resource, nil
	case name != "*" && !strings.HasPrefix(name, "%"): // Names such as "%RETRY%group" are not checked.
		if err := check(strings.TrimSuffix(name, "*")); err != nil {
			return "", err
		}
	}
	return kind + ":" + a.cfg.cluster.fullName(name), nil
}

// rightsOf converts rights from the form in which brokers send and receive them to the public type Right.
func rightsOf(entries []userrequest.Entry) (rights []Right) {
	for _, e := range entries {
		r := Right{Resource: e.Resource, Sources: e.Sources, Deny: e.Deny}
		for action := range strings.SplitSeq(e.Actions, ",") {
			r.Actions = append(r.Actions, Action(action))
		}
		rights = append(rights, r)
	}
	return rights
}
