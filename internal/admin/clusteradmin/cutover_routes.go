// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

// The name servers of the clients during a cut-over.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func ownBrokersRequest() *remoting.Command {
	req := &remoting.Command{Code: protocol.GetBrokerClusterInfo}
	req.Fields.Add(protocol.OwnBrokersField, "true")
	return req
}

// ownBrokers returns the groups that are registered with the name servers of a site, whether or not those redirect.
func ownBrokers(ctx context.Context, a *admin.Conn) (map[string]*protocol.BrokerData, error) {
	return groupsIn(a.AskNameServer(ctx, ownBrokersRequest()))
}

func groupsIn(resp *remoting.Command, err error) (map[string]*protocol.BrokerData, error) {
	if err != nil {
		return nil, fmt.Errorf("ask for the brokers of the source: %v", err) // not wrapped: remedies would name the flags for the mirror
	}
	info, err := admin.Read[protocol.ClusterInfo](resp, "the brokers of the source")
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(info.BrokerAddrTable, func(_ string, b *protocol.BrokerData) bool { return b == nil || len(b.BrokerAddrs) == 0 })
	return info.BrokerAddrTable, nil
}

func ownMaster(ctx context.Context, a *admin.Conn, group string) (admin.Node, error) {
	groups, err := ownBrokers(ctx, a)
	if err != nil {
		return admin.Node{}, err
	}
	if g := groups[group]; g == nil {
		return admin.Node{}, fmt.Errorf("the source has no master of %s: start the servers of the group. If it was removed for good, run 'goddard mirror forget %[1]s'", group)
	} else if g.Master() != "" {
		return nodeAt(group, g.Master()), nil
	}
	return admin.Node{}, fmt.Errorf("the source has no master of %s: start the servers of the group", group)
}

func nodeAt(group, addr string) admin.Node {
	return admin.Node{Name: group, Addr: addr}
}

// sourceMaster returns the master of a group at the source, and its settings.
func (c *Cutover) sourceMaster(ctx context.Context, group string) (n admin.Node, settings map[string]string, err error) {
	if n, err = ownMaster(ctx, c.Source, group); err != nil {
		return n, nil, err
	}
	if settings, err = c.Source.SettingsAt(ctx, admin.NodeSettings(n)); err != nil {
		return n, nil, fmt.Errorf("ask %s for its settings: %w", n, err)
	}
	return n, settings, nil
}

// seenFrom returns the addresses in a setting of the server at own. The host of that server replaces "localhost" and the like.
func seenFrom(own, list string) (addrs []string) {
	isLocal := func(host string) bool {
		ip, _ := netip.ParseAddr(host)
		return host == "localhost" || ip.IsLoopback() || ip.IsUnspecified()
	}
	ownHost, _, _ := net.SplitHostPort(own)
	for _, addr := range strings.FieldsFunc(list, func(r rune) bool { return r == ';' || r == ',' || r == ' ' }) {
		if host, port, err := net.SplitHostPort(addr); err == nil && isLocal(host) && !isLocal(ownHost) {
			addr = net.JoinHostPort(ownHost, port)
		}
		addrs = append(addrs, addr)
	}
	return addrs
}

// AllNameServers returns the name servers of a connection, and those with which the masters of its cluster register.
func AllNameServers(ctx context.Context, a *admin.Conn) ([]string, error) {
	known, err := a.NameServers(ctx)
	if err != nil {
		return nil, err
	}
	addrs := slices.Clone(known)
	groups, err := ownBrokers(ctx, a)
	for name, g := range groups {
		for _, id := range admin.SortedKeys(g.BrokerAddrs) {
			if settings, err := a.SettingsAt(ctx, admin.NodeSettings(nodeAt(name, g.BrokerAddrs[id]))); err == nil {
				addrs = append(addrs, seenFrom(g.BrokerAddrs[id], settings["namesrvAddr"])...)
				break
			}
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs), err
}

func redirectAt(ctx context.Context, a *admin.Conn, addr string) (*protocol.Redirect, error) {
	resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.GetRedirect})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil, fmt.Errorf("the name server %s cannot name the mirror, because it runs RocketMQ: "+
			"stop it, and start 'goddard nameserver' at the same address. If no client uses it, list the others with --client-nameservers", addr)
	}
	if err != nil {
		return nil, fmt.Errorf("ask the name server %s: %w. If no client uses it, list the others with --client-nameservers", addr, err)
	}
	return admin.Read[protocol.Redirect](resp, "the redirect of "+addr)
}

func (c *Cutover) readRedirects(ctx context.Context) (err error) {
	if len(c.ClientNameServers) == 0 {
		if c.ClientNameServers, err = AllNameServers(ctx, c.Source); err != nil {
			return fmt.Errorf("%w. If the source is lost, use --force", err)
		}
	}
	c.redirect = protocol.Redirect{Settled: true, Complete: true, Fences: map[string]protocol.JavaFence{}}
	for _, addr := range c.ClientNameServers {
		if slices.Contains(c.Mirror.Site.NameServers, addr) {
			return fmt.Errorf("%s is a name server of the mirror: clients and brokers must never list both sites", addr)
		}
		r, err := redirectAt(ctx, c.Source, addr)
		if err != nil {
			return err
		}
		if r.To.Conflicts(c.Mirror.Site) {
			return fmt.Errorf("the name server %s sends its clients to another mirror, at %s", addr, r.To)
		}
		if !r.To.IsZero() {
			c.redirect.To = r.To
		}
		c.redirect.Settled, c.redirect.Complete = c.redirect.Settled && r.Settled, c.redirect.Complete && r.Complete
		maps.Copy(c.redirect.Fences, r.Fences)
		groups, err := groupsIn(c.Source.Ask(ctx, addr, ownBrokersRequest()))
		if err != nil {
			return err
		}
		for name := range groups {
			if _, copied := c.Mirror.Group(name); !copied {
				return fmt.Errorf("the name server %s has the broker group %s, which the mirror lacks, so clients would lose its queues: see 'goddard mirror status'", addr, name)
			}
		}
	}
	return nil
}

// save changes the redirect at all name servers of the clients.
func (c *Cutover) save(ctx context.Context, change func(*protocol.Redirect)) error {
	c.saving.Lock()
	defer c.saving.Unlock()
	if err := c.checkNotUndone(ctx); err != nil {
		return err
	}
	change(&c.redirect)
	c.redirect.To.Token = c.token
	return setRedirect(ctx, c.Source, c.ClientNameServers, &c.redirect)
}

func setRedirect(ctx context.Context, a *admin.Conn, nameServers []string, r *protocol.Redirect) error {
	for _, addr := range nameServers {
		if _, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.SetRedirect, Body: javajson.Marshal(r, javajson.Bare)}); err != nil {
			return fmt.Errorf("change the redirect of the name server %s: %w", addr, err)
		}
	}
	return nil
}

// checkRoutes asks for a route as clients do, and returns an error unless the mirror has the master of each group.
func (c *Cutover) checkRoutes(ctx context.Context) error {
	check := func(addr string) error {
		req := &remoting.Command{Code: protocol.GetRouteInfoByTopic, Header: header.Of(&protocol.RouteRequest{Topic: protocol.TopicSelfTest})}
		route, err := admin.Fetch[protocol.TopicRouteData](ctx, c.Source, addr, req, "a route")
		if err != nil {
			return err
		}
		route.BrokerDatas = slices.DeleteFunc(route.BrokerDatas, func(b protocol.BrokerData) bool {
			return !slices.ContainsFunc(c.Mirror.copies, func(g protocol.MirrorGroup) bool { return g.Addr == b.Master() })
		})
		if len(route.BrokerDatas) < len(c.Mirror.Groups) {
			return errors.New("its routes lack a master of the mirror")
		}
		return nil
	}
	for _, addr := range c.ClientNameServers {
		if err := persist(ctx, func() error { return check(addr) }); err != nil {
			return fmt.Errorf("the name server %s does not name the mirror: %w", addr, err)
		}
	}
	return nil
}
