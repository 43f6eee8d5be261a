// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Target selects the part of a cluster that a call applies to. The zero value selects the only cluster.
type Target struct {
	Cluster string // by name
	Broker  string // one broker, by name or by the address of its master

	// TopicGroups is the number of broker groups that a topic gets when it is created or expanded. With 0, it is the
	// usual number.
	TopicGroups int

	All   bool   // see AllClusters
	topic string // see around
}

// Around returns the target for the other queries of a call about a topic. Unless the target names a cluster or a broker, only the
// clusters in the route of the topic count: the name servers may have others.
func (t Target) Around(topic string) Target {
	if t.Cluster == "" && t.Broker == "" {
		t.topic = topic
	}
	return t
}

// AllClusters selects the brokers of all clusters of the name servers. It is for queries whose topic or group is in one of them.
var AllClusters = Target{All: true}

// Has reports whether a broker is in the target.
func (t Target) Has(b Broker) bool {
	return (t.Cluster == "" || b.Cluster == t.Cluster) && (t.Broker == "" || b.Name == t.Broker || b.Addr == t.Broker)
}

// Broker is the master of a broker group. If the group has none, Addr is empty or that of a slave: see Masters and Readable.
type Broker struct {
	Cluster, Name, Addr string

	// Down is true if the group is unreachable. See Unreachable.
	Down bool `json:"-"`
}

// Unreachable returns an *AbsentError if none of the group's brokers runs, and no controller could pass a change on to
// them later. Otherwise it returns nil.
func (b Broker) Unreachable() error {
	if !b.Down {
		return nil
	}
	return &AbsentError{[]string{b.Name}}
}

// String returns the name, and the address if there is one.
func (b Broker) String() string {
	if b.Addr == "" {
		return b.Name
	}
	return b.Name + " (" + b.Addr + ")"
}

// Clusters returns all brokers and clusters.
func (a *Conn) Clusters(ctx context.Context) (*protocol.ClusterInfo, error) {
	info, _, _, err := a.clusters(ctx)
	return info, err
}

// clusters is like Clusters, but also returns the groups that are unreachable (see Broker.Unreachable).
// noLeader is true if no broker is registered, and the controllers have no leader.
func (a *Conn) clusters(ctx context.Context) (info *protocol.ClusterInfo, stopped []Broker, noLeader bool, err error) {
	resp, err := a.AskNameServer(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo})
	if err != nil {
		return nil, nil, false, fmt.Errorf("ask for the clusters: %w", err)
	}
	if info, err = Read[protocol.ClusterInfo](resp, "the clusters"); err != nil {
		return nil, nil, false, err
	}
	shared := resp.Fields.Text(protocol.SharedField) != ""
	absent, _ := url.ParseQuery(resp.Fields.Text(protocol.AbsentField)) // What is invalid is left out.
	for name := range absent {
		if b := info.BrokerAddrTable[name]; b != nil && len(b.BrokerAddrs) > 0 {
			absent.Del(name) // The group has started or stopped during the query.
		} else if !shared {
			stopped = append(stopped, Broker{Cluster: absent.Get(name), Name: name, Down: true})
		}
	}
	topicGroups, _ := strconv.Atoi(resp.Fields.Text(protocol.TopicGroupsField)) // Without the field, it is 0.
	a.topicGroups.Store(int64(topicGroups))
	a.shared.Store(shared)
	a.noteAbsent(absent)
	// An outdated name server either lists a group without a master, or reaches no leader.
	return info, stopped, route.IsOutdated(resp) && len(info.BrokerAddrTable) == 0, nil
}

// UsualTopicGroups returns how many broker groups a new topic gets, or math.MaxInt if it gets all. The Conn learns this
// each time it fetches the list of brokers from the name servers.
func (a *Conn) UsualTopicGroups() int {
	if n := a.topicGroups.Load(); n > 0 {
		return int(n)
	}
	return math.MaxInt
}

// noBroker returns the error for a cluster without a registered broker.
func noBroker(cluster string, noLeader bool) error {
	cause := InCluster(cluster) + ": the servers may be starting or stopped"
	if noLeader {
		cause = ", because the controllers have no leader: a majority of the servers must run"
	}
	return fmt.Errorf("no broker is registered%s. At its first start, a server waits for all servers of --join. "+
		"Start the missing ones, or else see the servers' logs", cause)
}

// Masters returns the masters of a target, sorted by name. It is an error if no broker is registered. A group that has brokers but no master
// is included without an address, so that it is not skipped unnoticed: requests to it fail, and changeMaster waits until it has one.
// So is a group that is unreachable (see Broker.Unreachable), for which Each fails at once.
func (a *Conn) Masters(ctx context.Context, t Target) ([]Broker, error) {
	masters, _, err := a.masters(ctx, t)
	return masters, err
}

// Readable is Masters for queries that slaves answer, too. For a group without a master, it returns the address of a slave.
// It leaves out the groups none of whose brokers runs, which a notice has named.
func (a *Conn) Readable(ctx context.Context, t Target) ([]Broker, error) {
	brokers, info, err := a.masters(ctx, t)
	brokers = slices.DeleteFunc(brokers, func(b Broker) bool { return b.Down })
	for i, b := range brokers {
		brokers[i].Addr = a.ReadAddr(route.Broker{Name: b.Name, Addrs: info.BrokerAddrTable[b.Name].BrokerAddrs})
	}
	return brokers, err
}

// ReadAddr returns the address of the master of a group, or else that of a slave. The user is told once about the slave.
func (a *Conn) ReadAddr(b route.Broker) string {
	addr := b.Addr(protocol.MasterID)
	if addr != b.Master() && a.notice != nil {
		if _, told := a.told.LoadOrStore(addr, true); !told {
			a.notice(fmt.Sprintf("%s has no master: asking its slave at %s, which may lack the newest messages and changes", b.Name, addr))
		}
	}
	return addr
}

func (a *Conn) masters(ctx context.Context, t Target) ([]Broker, *protocol.ClusterInfo, error) {
	info, stopped, noLeader, err := a.clusters(ctx)
	if err != nil {
		return nil, nil, err
	}
	if t.topic != "" && len(info.ClusterAddrTable) > 1 {
		data, err := a.TopicRoute(ctx, t.topic)
		if err != nil {
			return nil, nil, err
		}
		brokers := route.New(t.topic, data).Brokers
		maps.DeleteFunc(info.ClusterAddrTable, func(cluster string, _ []string) bool {
			return !slices.ContainsFunc(brokers, func(b route.Broker) bool { return b.Cluster == cluster })
		})
		maps.DeleteFunc(info.BrokerAddrTable, func(_ string, b *protocol.BrokerData) bool {
			return b == nil || info.ClusterAddrTable[b.Cluster] == nil
		})
	}
	masters, err := MastersOf(info, t)
	if err != nil {
		if absent := a.Absent(t); t.Broker != "" && len(absent) > 0 {
			return nil, nil, &AbsentError{absent}
		}
		if a.IsListener(t.Broker) {
			return nil, nil, listenerAsBroker(info, t)
		}
		if addrs, _ := a.servers.All(ctx); slices.Contains(addrs, t.Broker) {
			return nil, nil, Invalid("%s is a name server, not a broker", t.Broker)
		}
		return nil, nil, err
	}
	if len(masters) == 0 {
		return nil, nil, noBroker(t.Cluster, noLeader)
	}
	for _, b := range stopped {
		if t.Has(b) && info.ClusterAddrTable[b.Cluster] != nil {
			masters = append(masters, b)
		}
	}
	slices.SortFunc(masters, func(a, b Broker) int { return cmp.Compare(a.Name, b.Name) })
	return masters, info, nil
}

// ElectionWait is how long a change waits for a group whose master has just failed to get another one.
const ElectionWait = 3 * time.Second

// ErrNoMaster is the error of a request to a group without a master.
var ErrNoMaster = errors.New("the broker group has no master now: repeat the command when it has one")

// changeMasters is change for masters. f changes something with changeMaster. The result has the addresses of the masters that executed it.
func changeMasters(op string, masters []Broker, f func(*Broker) error) (done []Broker, err error) {
	results, err := Each(op, masters, func(b Broker) (Broker, error) {
		if err := f(&b); err != nil {
			return Broker{}, err
		}
		return b, nil
	})
	return slices.DeleteFunc(results, func(b Broker) bool { return b.Name == "" }), err
}

// ChangeMaster sends a request that changes something to the master of a group. If the master does not answer, or is no longer the master, it
// looks up the new one and tries again for electionWait. It updates the address in b. The request may be executed twice.
func (a *Conn) ChangeMaster(ctx context.Context, b *Broker, req *remoting.Command) (*remoting.Command, error) {
	return a.ChangeMasterWith(ctx, b, func() (*remoting.Command, error) { return a.Ask(ctx, b.Addr, req) })
}

// ChangeMasterWith is like ChangeMaster, but calls ask for each attempt. ask must send its request to b.Addr.
func (a *Conn) ChangeMasterWith(
	ctx context.Context, b *Broker, ask func() (*remoting.Command, error),
) (*remoting.Command, error) {
	notified := false
	for end := time.Now().Add(ElectionWait); ; {
		resp, err := ask()
		if err == nil || ctx.Err() != nil || !NeedsOtherMaster(err) && a.masterOf(ctx, b) == b.Addr { // slaves refuse in several ways
			return resp, err
		}
		late := time.Now().After(end)
		if !late {
			if !notified && a.notice != nil {
				a.notice(fmt.Sprintf("waiting for a master of group %s for up to %s", b.Name, ElectionWait))
			}
			notified = true
			if !sleep.For(ctx, ElectionWait/30) {
				return nil, err
			}
		}
		before := b.Addr
		b.Addr = a.masterOf(ctx, b)
		if late && (b.Addr == "" || b.Addr == before) {
			return nil, err
		}
	}
}

// masterOf returns the address of the present master of a group, "" if it has none, or the address in b if this is not known.
func (a *Conn) masterOf(ctx context.Context, b *Broker) string {
	if info, err := a.Clusters(ctx); err == nil && info.BrokerAddrTable[b.Name] != nil {
		return info.BrokerAddrTable[b.Name].Master()
	}
	return b.Addr
}

// NeedsOtherMaster reports whether err means that a broker does not answer, stops, or is not the master.
func NeedsOtherMaster(err error) bool {
	refused, ok := errors.AsType[*protocol.Error](err)
	return !ok || refused.Code == protocol.ServiceNotAvailable || refused.Code == protocol.GoAway
}

// InCluster returns " in cluster NAME" for error messages, or "" without a name.
func InCluster(cluster string) string {
	if cluster == "" {
		return ""
	}
	return " in cluster " + cluster
}

// MastersOf selects the masters of a target.
func MastersOf(info *protocol.ClusterInfo, t Target) ([]Broker, error) {
	var all []Broker
	for name, b := range info.BrokerAddrTable {
		if b != nil && len(b.BrokerAddrs) > 0 {
			all = append(all, Broker{Cluster: b.Cluster, Name: name, Addr: b.Master()})
		}
	}
	slices.SortFunc(all, func(a, b Broker) int { return cmp.Compare(a.Name, b.Name) })
	clusters := slices.Sorted(maps.Keys(info.ClusterAddrTable))
	switch {
	case t.Cluster != "" && !slices.Contains(clusters, t.Cluster):
		return nil, UnknownName("no cluster is called %q: there %s", t.Cluster, ListNames("is", "are", clusters))
	case t.Broker != "":
		return oneBroker(all, t)
	case t.Cluster == "" && len(clusters) > 1 && !t.All:
		return nil, Invalid("there are several clusters: choose one of %s", strings.Join(clusters, ", "))
	case t.Cluster == "":
		return all, nil
	}
	return slices.DeleteFunc(all, func(b Broker) bool { return b.Cluster != t.Cluster }), nil
}

func oneBroker(all []Broker, t Target) ([]Broker, error) {
	var names []string
	for _, b := range all {
		if t.Cluster != "" && b.Cluster != t.Cluster {
			continue
		}
		if b.Name == t.Broker || b.Addr == t.Broker {
			return []Broker{b}, nil
		}
		names = append(names, b.Name)
	}
	return nil, unknownBroker(t, names)
}

// ListNames returns names with the verb before them: "is A", "are A, B", "is none".
func ListNames(one, many string, names []string) string {
	switch len(names) {
	case 0:
		return one + " none"
	case 1:
		return one + " " + names[0]
	}
	return many + " " + strings.Join(names, ", ")
}
