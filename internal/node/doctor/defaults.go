// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/config/safedefaults"
)

// checkDefaults tells a broker without the safe defaults what it is exposed to.
func (d *diagnosis) checkDefaults() {
	const check = "defaults"
	if d.cfg.Broker.Defaults == safedefaults.Safe {
		d.add(check, OK, "", "the broker has the safe defaults")
		return
	}
	if !d.cfg.HasUsedStore() && d.cfg.InheritsDefaults() {
		d.add(check, OK, "", "the broker will inherit the defaults of its master")
		return
	}
	var risks []string
	for _, e := range safedefaults.ExposureOf(d.cfg.Broker, new(broker.DefaultConfig())) {
		risks = append(risks, e.Risk)
	}
	if len(risks) == 0 {
		d.add(check, OK, "", "the broker has RocketMQ's defaults, and a value of its own in place of each safe one")
		return
	}
	d.add(check, Warning, "when the server runs and its upgrade is finished, run '"+safedefaults.AdoptCommand+"'",
		"the broker has RocketMQ's defaults:\n%s", strings.Join(risks, "\n"))
}
