// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package change

import (
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// addCosts adds what the brokers say about a lower limit, and the warnings that the tool has found by itself.
func (p *Plan) addCosts(costs *safety.Costs, known safety.Warnings) {
	total := costs.Transactions
	for _, group := range admin.SortedKeys(costs.Unread) {
		p.Lose(unreadOf(group, costs.Unread[group]))
		total += costs.Unread[group]
	}
	p.Lose(LostTransactions(costs.Transactions))
	p.Warnings = append(p.Warnings, costs.With(known)...)
	p.needs |= costs.Needs
	p.source("beyond the limit", total)
	p.ifGrowing = protocol.Say("more messages pass the new limit all the time, and they are lost too")
}
