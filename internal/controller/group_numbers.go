// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

// GroupNumbers returns AssignedGroup.Number for all groups of the cluster. A group that a server has of its own has no
// number.
func (c *Controller) GroupNumbers() map[string]int {
	c.view.mu.Lock()
	defer c.view.mu.Unlock()
	numbers := map[string]int{}
	if p := c.view.state.Placement; p != nil {
		for _, g := range p.Groups {
			numbers[g.Name] = g.Number
		}
		return numbers
	}
	for number, name := range c.view.state.ServerGroups() {
		numbers[name] = number
	}
	return numbers
}
