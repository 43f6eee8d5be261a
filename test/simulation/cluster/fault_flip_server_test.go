// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

// This file lets the feature flipped-bit see damage in the files of a server that are outside its stores.

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// witnessName names a listener, a user and a namespace of key-value settings that only this file changes.
const witnessName = "witness"

// addWitnessListener gives a server a listener that no client uses, so that it can advertise any address.
func addWitnessListener(s *server, c *node.Config) {
	c.Listeners = append(c.Listeners, node.ListenerConfig{Name: witnessName, Bind: s.Host + ":9890"})
}

// watchServer writes new values to the files of a server. The function that it returns checks that the server still
// has these values, and that the placement is unchanged.
func (w *world) watchServer(s *server, rng *rand.Rand) (check func()) {
	number := strconv.Itoa(1000 + rng.IntN(9000))
	w.do("write "+number+" to the files of "+s.String(), func() error { return w.markServer(s, number) })
	w.sleep(healingTime) // The server copies the metadata from its controller.
	before := w.describeServer(s)
	return func() {
		for what, now := range w.describeServer(s) {
			if now != before[what] {
				w.failf("at %s, the %s changed from %s to %s", s, what, before[what], now)
			}
		}
	}
}

// markServer puts a number into a setting of the name server, a key-value setting, an address and a secret key.
func (w *world) markServer(s *server, number string) error {
	a := w.admin()
	setting := &remoting.Command{Code: protocol.UpdateNameServerConfig, Body: []byte("unRegisterBrokerQueueCapacity=" + number)}
	err := errors.Join(
		errOf(a.Ask(w.ctx, s.Host+":9876", setting)),
		a.SetKeyValue(w.ctx, witnessName, "key"+number, number),
		errOf(clusteradmin.SetListener(w.ctx, a, s.addr(), witnessName, s.Host+":"+number)),
	)
	if err != nil || !w.has("users") {
		return err
	}
	user := auth.Command{Op: auth.OpCreate, Name: witnessName + number, Secret: "secret-key-" + number}
	if _, err := accessadmin.ChangeUser(w.ctx, a, everywhere, user); err != nil {
		listing, _ := accessadmin.Users(w.ctx, a, everywhere)
		if !slices.ContainsFunc(listing.Users, func(u auth.User) bool { return u.Name == user.Name }) {
			return err // Otherwise an attempt whose response was lost has created the user.
		}
	}
	return nil
}

// describeServer returns what clients learn from a server, as JSON by subject.
func (w *world) describeServer(s *server) map[string]string {
	described := map[string]string{}
	add := func(what string, read func(*server) (any, error)) {
		w.eventually("read the "+what+" at "+s.String(), func() error {
			value, err := read(s)
			if err != nil {
				return err
			}
			text, err := json.Marshal(value)
			described[what] = string(text)
			return err
		})
	}
	add("settings of the name server", w.nameServerSettingsAt)
	add("key-value settings", w.keyValuesAt)
	add("addresses of the listeners", w.advertisedAt)
	add("users", w.usersAt)
	add("placement", w.placedGroups)
	return described
}

func (w *world) nameServerSettingsAt(s *server) (any, error) {
	return w.admin().SettingsAt(w.ctx, admin.SettingsServer{Addr: s.Host + ":9876", Get: protocol.GetNameServerConfig})
}

func (w *world) keyValuesAt(s *server) (any, error) {
	req := &remoting.Command{Code: protocol.GetKVListByNamespace}
	req.Fields.Add("namespace", witnessName)
	resp, err := w.admin().Ask(w.ctx, s.Host+":9876", req)
	if err != nil {
		return nil, err
	}
	return admin.Read[protocol.KVTable](resp, "the key-value settings")
}

func (w *world) advertisedAt(s *server) (any, error) {
	all, err := clusteradmin.Listeners(w.ctx, w.admin())
	addrs := map[string]string{}
	for _, l := range all {
		if l.Server == s.addr() {
			addrs[l.Name] = l.Advertised
		}
	}
	return addrs, err
}

// usersAt returns the users with their rights and secret keys, except for the user that the feature users changes.
func (w *world) usersAt(s *server) (any, error) {
	if !w.has("users") {
		return nil, nil
	}
	nodes, err := w.admin().Nodes(w.ctx, everywhere)
	i := slices.IndexFunc(nodes, func(n admin.Node) bool { return hostOf(n.Addr) == s.String() })
	if i < 0 {
		return nil, errors.Join(fmt.Errorf("%s has no broker", s), err)
	}
	users, _, err := accessadmin.UsersWithSecrets(w.ctx, w.admin(), nodes[i].Broker)
	return slices.DeleteFunc(users, func(u auth.User) bool { return u.Name == "deputy" }), err
}

// placedGroups returns the servers of the cluster, and the brokers of each group, in a sorted list.
func (w *world) placedGroups(*server) (any, error) {
	p, err := clusteradmin.Placement(w.ctx, w.admin())
	if err != nil {
		return nil, err
	}
	lines := []string{fmt.Sprint("replicas ", p.Replicas, ", rate ", p.Rate)}
	for _, s := range p.Servers {
		lines = append(lines, fmt.Sprint(s.Addr, " in rack ", s.Rack, ", leaving ", s.Leaving))
	}
	for _, g := range p.Groups {
		for _, r := range g.Replicas {
			lines = append(lines, fmt.Sprint(g.Name, " on ", r.Server, " at ", r.Addr))
		}
	}
	slices.Sort(lines)
	return lines, nil
}
