// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

// A name server that runs alone learns the users from the masters that have registered. It can then refuse the queries
// of everybody else.

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// learnInterval is the time between two requests for the users. A new user cannot make queries for that long.
	learnInterval = 500 * time.Millisecond
	// refusalPause replaces learnInterval for a master that does not hand out its users, and logs each attempt.
	refusalPause = 30 * time.Second
)

// learnsUsers reports whether the process is a name server alone, and can prove to brokers that it is a server.
func (c *Config) learnsUsers() bool {
	alone := c.NameServer != nil && c.Broker == nil && c.Cluster == nil
	return alone && c.Access != nil && (c.ClusterKey.File != "" || c.Access.Guard.Inner.AccessKey != "")
}

// learnUsers keeps n.brokerUsers current, until ctx ends.
func (n *node) learnUsers(ctx context.Context) error {
	a, err := admin.New(admin.Config{
		NameServers: n.ownNameServers(),
		Credentials: n.users.Guard().Credentials(),
		Dial:        n.dialAsServer,
		Server:      true,
		Patience:    time.Second,
	})
	if err != nil {
		return err
	}
	defer func() { _ = a.Close() }()
	l := userLearner{admin: a, log: n.log, known: map[string]auth.GroupUsers{}, refused: map[string]time.Time{}}
	for ; ctx.Err() == nil; sleep.For(ctx, learnInterval) {
		if masters, err := a.Masters(ctx, admin.AllClusters); err == nil { // Otherwise the last users stay.
			l.ask(ctx, masters)
			n.brokerUsers.Update(slices.Collect(maps.Values(l.known)), len(l.known) > 0 && len(l.refused) == 0)
		}
	}
	return nil
}

// userLearner holds the last answers of the masters, by broker group.
type userLearner struct {
	admin   *admin.Conn
	log     *slog.Logger
	known   map[string]auth.GroupUsers
	refused map[string]time.Time // has when a master has last refused to hand out its users
	failed  faultlog.Fault
}

// ask updates the answers. The users of a group stay while its master does not respond, and go with the group.
func (l *userLearner) ask(ctx context.Context, masters []admin.Broker) {
	isGone := func(group string) bool {
		return !slices.ContainsFunc(masters, func(b admin.Broker) bool { return b.Name == group })
	}
	maps.DeleteFunc(l.refused, func(group string, _ time.Time) bool { return isGone(group) })
	for _, b := range masters {
		if at, refused := l.refused[b.Name]; b.Unreachable() != nil || (refused && time.Since(at) < refusalPause) {
			continue
		}
		users, _, err := accessadmin.UsersWithSecrets(ctx, l.admin, b)
		switch {
		case err == nil:
			delete(l.refused, b.Name)
			l.known[b.Name] = auth.GroupUsers{Cluster: b.Cluster, Group: b.Name, Users: users}
			// This waits for an answer, so that the queries do not open while the only master is new or down.
			maps.DeleteFunc(l.known, func(group string, _ auth.GroupUsers) bool { return isGone(group) })
		case errors.Is(err, protocol.ErrAccessOff), protocol.HasCode(err, protocol.NoPermission, protocol.RequestCodeNotSupported):
			l.refused[b.Name] = time.Now()
			l.failed.Failed(l.log, slog.LevelWarn, "anybody may query this name server, because a master does not hand out its users",
				"broker", b.String(), "err", err)
		case ctx.Err() == nil:
			l.failed.Failed(l.log, slog.LevelWarn, "cannot learn the users of a master", "broker", b.String(), "err", err)
		}
	}
}
