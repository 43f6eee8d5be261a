// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"slices"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// endedInstances remembers the starts of brokers (Replica.Instance) that a later start has replaced. The leader needs
// them to recognize a delayed registration:
//
//  1. A new broker sends its registration to all controllers. The request has no broker id yet.
//  2. The first copy reaches the leader, and the broker gets an id.
//  3. The broker restarts, for example because it has inherited a setting, and registers with a new instance.
//  4. A slow controller forwards its copy of the first request. No broker in the State has that instance any more.
//
// If the leader accepted the late copy, the group would get a second broker at the same address. That broker would
// never run, and it would hide the real broker, because the highest id on a server counts (Group.newestOn).
//
// Requests are delayed only for seconds, so the list is kept in memory, outside the replicated State. The zero value is
// ready for use.
type endedInstances struct {
	mu sync.Mutex
	// list has at most maxReplicas entries. The newest is last.
	list []brokerInstance
}

// brokerInstance identifies one start of a broker. It includes the address, because a broker that starts elsewhere from
// a copy of a data directory does not end the original broker.
type brokerInstance struct {
	addr     string
	instance string
}

var errEndedInstance = &protocol.Error{
	Code:   protocol.ControllerInvalidRequest,
	Remark: "the registration is outdated: the broker has restarted since it sent this request",
}

// recordingEnded returns a handler that records the earlier starts that a registration names, and then calls handle. Every
// controller records them, so that a new leader knows them too.
func (reg *registry) recordingEnded(handle router.HandlerFunc) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		var q protocol.RegisterReplicaRequest
		if x.Request.Size() <= maxRequest && header.Decode(x.Request.Fields, &q) == nil { // otherwise handle refuses
			for instance := range strings.SplitSeq(q.PreviousInstances, ",") {
				reg.ended.add(q.BrokerAddr, instance)
			}
		}
		return handle(x)
	}
}

// add records that a start of the broker at addr has ended. It ignores values with which no broker can register.
func (e *endedInstances) add(addr, instance string) {
	if instance == "" || len(instance) > maxText || len(addr) > maxText {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if slices.Contains(e.list, brokerInstance{addr, instance}) {
		return
	}
	e.list = append(e.list, brokerInstance{addr, strings.Clone(instance)})
	e.list = e.list[max(len(e.list)-maxReplicas, 0):]
}

// has reports whether a start of the broker at addr is known to have ended.
func (e *endedInstances) has(addr, instance string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Contains(e.list, brokerInstance{addr, instance})
}
