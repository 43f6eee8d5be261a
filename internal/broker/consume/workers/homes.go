// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package workers

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// answerTime limits a request that does not wait for credit.
const answerTime = 2 * time.Second

// Homes finds and asks the homes of consumer groups, and is the home of some.
type Homes struct {
	Cluster, Broker string // the names of this broker
	NameServers     *route.NameServers
	Client          route.Caller

	ledger  ledger
	masters vsync.Pointer[masters]
}

// masters is a list of the cluster's broker groups that have a master. It is immutable.
type masters struct {
	names []string
	addrs map[string]string // lacks this broker, and those that have not answered since the list was read
	at    time.Time
}

// ServeClaim is the handler of CLAIM_CREDIT. It must run on the goroutine of the connection, so that the reports of a master keep their
// order.
func (h *Homes) ServeClaim(x *remoting.Exchange) (*remoting.Command, error) {
	var claim protocol.CreditHeader
	if err := header.Decode(x.Request.Fields, &claim); err != nil {
		return nil, err
	}
	reply := x.ReplyTo().Held()
	h.ledger.claim(&claim, func(granted int) {
		reply.Send(&remoting.Command{Code: protocol.Success, Header: header.Of(protocol.CreditResponse{Granted: int32(granted)})})
	})
	return nil, nil
}

// claim sends a request to the home of its group, or to this master if the home does not answer. It returns the credit.
func (h *Homes) claim(ctx context.Context, claim *protocol.CreditHeader) int {
	claim.Broker = h.Broker
	list := h.list(ctx)
	home := route.Home(list.names, claim.ConsumerGroup)
	ctx, cancel := context.WithTimeout(ctx, repeatAfter)
	defer cancel()
	if addr := list.addrs[home]; addr != "" {
		granted, answered := h.ask(ctx, addr, claim)
		if answered || claim.Wait || ctx.Err() != nil { // A request that does not wait follows, and shows whether the home has failed.
			return granted
		}
		without := *list
		without.addrs = maps.Clone(list.addrs)
		delete(without.addrs, home)
		h.masters.CompareAndSwap(list, &without)
	}
	answer := make(chan int, 1)
	h.ledger.claim(claim, func(granted int) { answer <- granted })
	select {
	case granted := <-answer:
		return granted
	case <-ctx.Done():
		return 0
	}
}

func (h *Homes) ask(ctx context.Context, addr string, claim *protocol.CreditHeader) (granted int, answered bool) {
	if !claim.Wait {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, answerTime)
		defer cancel()
	}
	var answer protocol.CreditResponse
	resp, err := h.Client.Call(ctx, addr, &remoting.Command{Code: protocol.ClaimCredit, Header: header.Of(*claim)})
	answered = err == nil && resp.Code == protocol.Success && header.Decode(resp.Fields, &answer) == nil
	return int(answer.Granted), answered
}

// list returns the masters. If the list is old, one caller reads it again, while the others use the old one.
func (h *Homes) list(ctx context.Context) *masters {
	old := h.masters.Load()
	if old != nil {
		if time.Since(old.at) < repeatAfter {
			return old
		}
		kept := &masters{old.names, old.addrs, time.Now()}
		if !h.masters.CompareAndSwap(old, kept) {
			return old
		}
		old = kept
	}
	list := h.read(ctx)
	switch {
	case list != nil:
	case old != nil:
		return old
	default:
		list = &masters{at: time.Now()}
	}
	h.masters.Store(list)
	return list
}

// read returns the masters that the name servers list, or nil after a failure.
func (h *Homes) read(ctx context.Context) *masters {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	var info protocol.ClusterInfo
	resp, err := h.NameServers.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo})
	if err != nil || resp.Code != protocol.Success || javajson.Unmarshal(resp.Body, &info) != nil {
		return nil
	}
	addrs := map[string]string{}
	for name, g := range info.BrokerAddrTable {
		if g != nil && g.Cluster == h.Cluster && name != h.Broker && g.BrokerAddrs[protocol.MasterID] != "" {
			addrs[name] = g.BrokerAddrs[protocol.MasterID]
		}
	}
	return &masters{append(slices.Collect(maps.Keys(addrs)), h.Broker), addrs, time.Now()}
}
