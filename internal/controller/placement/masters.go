// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package placement

import "slices"

// spreadMasters chooses the preferred masters, so that their numbers on the servers are as equal as possible.
//
// A server with too many masters may share no group with one that has too few. Then a chain of groups changes its masters: each server in
// between gets one and gives one.
func (p *plan) spreadMasters() {
	for changed := true; changed; {
		led := make([][]int, len(p.servers)) // groups by their master
		for g, servers := range p.groups {
			if len(servers) > 0 {
				led[servers[0]] = append(led[servers[0]], g)
			}
		}
		changed = false
		for s := 0; s < len(led) && !changed; s++ {
			changed = p.passMaster(s, led)
		}
	}
}

// passMaster finds the shortest chain from a server to one with at least two masters fewer, and changes the masters along it. It reports
// whether there is one.
func (p *plan) passMaster(from int, led [][]int) bool {
	via := map[int]int{from: -1} // the group whose master a server would become
	for queue := []int{from}; len(queue) > 0; queue = queue[1:] {
		for _, g := range led[queue[0]] {
			for _, s := range p.groups[g] {
				if _, seen := via[s]; seen {
					continue
				}
				via[s], queue = g, append(queue, s)
				if len(led[from])-len(led[s]) < 2 {
					continue
				}
				for s != from {
					servers := p.groups[via[s]]
					i := slices.Index(servers, s)
					servers[0], servers[i] = servers[i], servers[0]
					s = servers[i]
				}
				return true
			}
		}
	}
	return false
}
