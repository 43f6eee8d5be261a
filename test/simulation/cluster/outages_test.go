// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cluster

import (
	"regexp"
	"slices"
	"sync"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// groupOutages follows which broker groups have a running broker. A name server that starts while a group has none
// cannot know the queues of that group. That is the only start of a server after which a key may move.
type groupOutages struct {
	mu      sync.Mutex
	brokers map[string][]*virtual.Process // by the name of a group: the processes that have opened a broker of it
	endLost func()                        // ends the present period of events.lostRoutes; nil if there is none
}

var brokerName = regexp.MustCompile(` broker=(\S+)`)

// nameServerStarts is called when the process of a server starts.
func (w *world) nameServerStarts(s *server) {
	o := &w.outages
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.endLost == nil && slices.Contains(w.servers(), s) && !w.allGroupsRunLocked() {
		o.endLost = w.model.begin(&w.model.lostRoutes)
	}
}

// brokerOpened is called with the line in which a process logs that it has opened the store of a broker.
func (w *world) brokerOpened(process *virtual.Process, line []byte) {
	match := brokerName.FindSubmatch(line)
	if match == nil { // the process has only one broker
		return
	}
	o, group := &w.outages, string(match[1])
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.brokers == nil {
		o.brokers = map[string][]*virtual.Process{}
	}
	o.brokers[group] = append(o.brokers[group], process)
	if o.endLost != nil && w.allGroupsRunLocked() {
		o.endLost()
		o.endLost = nil
	}
}

// allGroupsRunLocked reports whether each broker group has a running broker at the site that clients use.
func (w *world) allGroupsRunLocked() bool {
	addrs := w.nameServers()
	runs := func(p *virtual.Process) bool { return !p.Dead() && slices.Contains(addrs, p.Host()+":9876") }
	for _, processes := range w.outages.brokers {
		if !slices.ContainsFunc(processes, runs) {
			return false
		}
	}
	return true
}
