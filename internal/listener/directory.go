// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package listener

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// View is what a server knows about its cluster. All addresses are those between servers.
type View struct {
	// Brokers has the addresses of each group by broker id, also for groups of which no broker is registered.
	Brokers map[string]map[int64]string
	// Numbers has the numbers that the controllers have given to groups. They never change, and so can select a port.
	Numbers    map[string]int
	Members    []string // controllers, and brokers that may not be registered
	NameServer string   // to which a process without a name server relays
	// RelaysReplies is true if each master passes a reply on to the master that the requester is connected to.
	RelaysReplies bool
}

// destination is the server to which a link leads at present.
type destination struct {
	addr     string          // "": none is known
	valid    context.Context // ends when another destination replaces this one
	outdated context.CancelFunc
}

// movedTo returns d, which may be nil, if it has the address, otherwise a new destination.
func (d *destination) movedTo(addr string) *destination {
	if d != nil && d.addr == addr {
		return d
	}
	valid, outdated := context.WithCancel(context.Background())
	return &destination{addr, valid, outdated}
}

// group is a broker group. It is immutable.
type group struct {
	name string
	slot int // see socket; mainSlot: it has no number
	to   *destination
	seen time.Time // when a View had the group last
}

// snapshot is an immutable state of the directory.
type snapshot struct {
	View
	groups     []*group // sorted by name
	byName     map[string]*group
	nameServer *destination
}

// forgetAfter is how long a group still counts after it has left the View. Until then a client may have the group in a route, and its
// requests without a name must not go to the only group that is left.
const forgetAfter = 2 * time.Minute

// directory knows where the requests for each group go.
type directory struct {
	updating sync.Mutex
	now      atomic.Pointer[snapshot]
}

// update replaces the view.
func (d *directory) update(v View) {
	d.updating.Lock()
	defer d.updating.Unlock()
	d.updateLocked(v)
}

// learn adds a group that a client is about to get in a route, unless the directory has a broker of it. It returns the group.
func (d *directory) learn(b *protocol.BrokerData) *group {
	if g := d.now.Load().byName[b.BrokerName]; g != nil && g.to.addr != "" {
		return g
	}
	d.updating.Lock()
	defer d.updating.Unlock()
	v := d.now.Load().View
	brokers := map[string]map[int64]string{}
	maps.Copy(brokers, v.Brokers)
	brokers[b.BrokerName], v.Brokers = b.BrokerAddrs, brokers
	d.updateLocked(v)
	return d.now.Load().byName[b.BrokerName]
}

func (d *directory) updateLocked(v View) {
	old, now := cmp.Or(d.now.Load(), &snapshot{}), time.Now()
	next := &snapshot{View: v, byName: map[string]*group{}, nameServer: old.nameServer.movedTo(v.NameServer)}
	for name, addrs := range v.Brokers {
		// Without a master, a replica serves reads, and forwards other requests after the election.
		g := &group{name: name, seen: now, to: old.destinationOf(name).movedTo(route.Broker{Addrs: addrs}.Addr(protocol.MasterID))}
		if number, ok := v.Numbers[name]; ok {
			g.slot = number + 1
		}
		next.byName[name] = g
	}
	for _, g := range old.groups {
		if next.byName[g.name] == nil && now.Sub(g.seen) < forgetAfter {
			next.byName[g.name] = &group{name: g.name, seen: g.seen, to: g.to} // it may only have lost its connection to the name server
		}
	}
	next.groups = slices.SortedFunc(maps.Values(next.byName), func(a, b *group) int { return cmp.Compare(a.name, b.name) })
	d.now.Store(next)
	for _, g := range old.groups {
		if next.destinationOf(g.name) != g.to {
			g.to.outdated()
		}
	}
	if old.nameServer != nil && old.nameServer != next.nameServer {
		old.nameServer.outdated()
	}
}

// nameServerLink is the name of the link to a name server. No group has this name.
const nameServerLink = ""

// destinationOf returns the destination of a link, or nil if there is no such group.
func (s *snapshot) destinationOf(name string) *destination {
	if name == nameServerLink {
		return s.nameServer
	}
	if g := s.byName[name]; g != nil {
		return g.to
	}
	return nil
}

// hasServer reports whether addr is that of a broker or a controller of the cluster.
func (s *snapshot) hasServer(addr string) bool {
	for _, addrs := range s.Brokers {
		for _, registered := range addrs {
			if registered == addr {
				return true
			}
		}
	}
	return slices.Contains(s.Members, addr)
}

// FetchView returns the View of a process without a name server.
func FetchView(ctx context.Context, servers *route.NameServers) (View, error) {
	resp, err := response.Check(servers.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo, Flag: protocol.FlagInnerAddresses}))
	if err != nil {
		return View{}, err
	}
	var info protocol.ClusterInfo
	if err := javajson.Unmarshal(resp.Body, &info); err != nil {
		return View{}, fmt.Errorf("read the list of brokers: %w", err)
	}
	v := View{Brokers: map[string]map[int64]string{}}
	absent, _ := url.ParseQuery(resp.Fields.Text(protocol.AbsentField)) // it returns the valid entries
	for name := range absent {
		v.Brokers[name] = nil
	}
	for name, b := range info.BrokerAddrTable {
		if b != nil {
			v.Brokers[name] = b.BrokerAddrs
		}
	}
	if v.Members, err = servers.All(ctx); len(v.Members) > 0 {
		v.NameServer = v.Members[0] // the one that has answered
	}
	return v, err
}
