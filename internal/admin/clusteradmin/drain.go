// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// SetBrokerWritable changes the setting brokerPermission of a broker and its slaves. A broker that is not writable has no queues for
// producers in the routes of all topics, and consumers still read it. This survives a restart. A broker with numbered queues stays writable.
func SetBrokerWritable(ctx context.Context, a *admin.Conn, b admin.Broker, writable bool) error {
	perm := protocol.PermRead
	if writable {
		perm = protocol.PermReadWrite
	} else if err := checkDrainable(ctx, a, b); err != nil {
		return err
	}
	_, err := SetBrokerSettings(ctx, a, admin.Target{Cluster: b.Cluster, Broker: b.Name}, true, map[string]string{"brokerPermission": strconv.Itoa(int(perm))})
	return err
}

// Remaining is what a broker that is not writable still has to deliver.
type Remaining struct {
	Stored       int64             // running number of messages stored; it grows while producers still send
	Unread       map[string]Unread // by consumer group
	Delayed      int64             // delayed messages, retries included
	Timers       int64             // timed messages
	Transactions int64             // pending transactions
	Other        map[string]int64  // messages of further parts of the broker, by the words that it has for them
}

// Unread is what a group has to consume.
type Unread struct {
	Messages int64
	Members  int // connected to the broker
}

// Empty reports whether nothing remains. Producers may still send.
func (r *Remaining) Empty() bool {
	return len(r.Unread) == 0 && r.Delayed == 0 && r.Timers == 0 && r.Transactions == 0 && len(r.Other) == 0
}

// ReadRemaining returns what a broker still has to deliver.
func ReadRemaining(ctx context.Context, a *admin.Conn, b admin.Broker) (*Remaining, error) {
	r := &Remaining{Unread: map[string]Unread{}}
	req := &remoting.Command{Code: protocol.GetBrokerRuntimeInfo, Header: header.Of(&protocol.RuntimeInfoHeader{Pending: true})}
	info, err := admin.Fetch[protocol.KVTable](ctx, a, b.Addr, req, "the state of "+b.String())
	if err != nil {
		return nil, err
	}
	r.Stored, _ = strconv.ParseInt(info.Table["msgPutTotalTodayNow"], 10, 64)
	stats, err := groupadmin.ConsumeStatsAt(ctx, a, b.Addr, false)
	if err != nil {
		return nil, err
	}
	for _, list := range stats.ConsumeStatsList {
		for group, topics := range list {
			if protocol.IsPredefinedGroup(group) || strings.HasPrefix(group, protocol.SystemGroupPrefix) {
				continue
			}
			for _, s := range topics {
				for _, p := range s.OffsetTable {
					if n := p.Lag(); n > 0 {
						r.Unread[group] = Unread{Messages: r.Unread[group].Messages + n}
					}
				}
			}
		}
	}
	for group, u := range r.Unread {
		members, err := groupadmin.MembersAt(ctx, a, b, group)
		if err != nil {
			return nil, err
		}
		if members != nil {
			u.Members = len(members.ConnectionSet)
			r.Unread[group] = u
		}
	}
	if !r.addPending(info) {
		err = r.countPending(ctx, a, b, info)
	}
	return r, err
}

// addPending adds what the parts of a broker say that they still have to deliver. It reports whether the broker has said so.
func (r *Remaining) addPending(info *protocol.KVTable) (found bool) {
	known := map[string]*int64{protocol.PendingDelayed: &r.Delayed, protocol.PendingTimers: &r.Timers, protocol.PendingTransactions: &r.Transactions}
	r.Other = map[string]int64{}
	for key, value := range info.Table {
		name, ok := strings.CutPrefix(key, protocol.PendingPrefix)
		if !ok {
			continue
		}
		found = true
		if n, _ := strconv.ParseInt(value, 10, 64); known[name] != nil {
			*known[name] = n
		} else if n > 0 {
			r.Other[name] = n
		}
	}
	return found
}

// countPending replaces addPending for a Java broker.
func (r *Remaining) countPending(ctx context.Context, a *admin.Conn, b admin.Broker, info *protocol.KVTable) error {
	r.Delayed = messageadmin.DelayedIn(info)
	t := admin.Target{Cluster: b.Cluster, Broker: b.Name}
	counts, err := messageadmin.TimerCounts(ctx, a, t, "")
	if err != nil && !errors.Is(err, messageadmin.ErrNoTimerList) {
		return err
	}
	for _, n := range counts {
		r.Timers += n
	}
	transactions, err := messageadmin.Transactions(ctx, a, t, messageadmin.TransactionQuery{})
	r.Transactions = int64(len(transactions))
	return err
}

// Drained reports whether the masters of a target can be stopped for good, by broker name: they are not writable and have nothing left to deliver.
// If some did not respond, the result contains the others.
func Drained(ctx context.Context, a *admin.Conn, t admin.Target) (map[string]bool, error) {
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	drained, err := admin.Each("ask what remains to be delivered", masters, func(b admin.Broker) (*bool, error) {
		if closed, err := isClosed(ctx, a, b); err != nil {
			return nil, err
		} else if !closed {
			return new(false), nil
		}
		r, err := ReadRemaining(ctx, a, b)
		if err != nil {
			return nil, err
		}
		return new(r.Empty()), nil
	})
	all := map[string]bool{}
	for i, d := range drained {
		if d != nil {
			all[masters[i].Name] = *d
		}
	}
	return all, err
}

// isClosed reports whether the settings of a broker keep producers from writing to it.
func isClosed(ctx context.Context, a *admin.Conn, b admin.Broker) (bool, error) {
	settings, err := a.SettingsAt(ctx, admin.NodeSettings(admin.Node{Broker: b}))
	perm, invalid := strconv.ParseInt(settings["brokerPermission"], 10, 32)
	return invalid == nil && !protocol.CanWrite(int32(perm)), err
}

// NotWritable returns the groups of a placement that are drained or being drained, as far as their masters respond.
func NotWritable(ctx context.Context, a *admin.Conn, p *protocol.Placement) (groups []string) {
	var masters []admin.Broker
	for i := range p.Groups {
		if b := MasterOf(&p.Groups[i]); b.Addr != "" {
			masters = append(masters, b)
		}
	}
	closed, _ := admin.Each("", masters, func(b admin.Broker) (bool, error) { return isClosed(ctx, a, b) })
	for i, b := range masters {
		if closed[i] {
			groups = append(groups, b.Name)
		}
	}
	return groups
}

// BrokerStats returns the progress of all groups at one broker, or only in ordered topics.
func BrokerStats(ctx context.Context, a *admin.Conn, t admin.Target, ordered bool) (*protocol.ConsumeStatsList, error) {
	masters, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	return groupadmin.ConsumeStatsAt(ctx, a, masters[0].Addr, ordered)
}
