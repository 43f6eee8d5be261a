// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/config/safedefaults"
	"github.com/goddard-mq/goddard/internal/console/api"
)

// risksOfDefaults returns what the brokers without the safe defaults are exposed to. These risks are not problems,
// because nothing has failed, and the operator may have chosen RocketMQ's defaults.
func risksOfDefaults(c *api.Call) []string {
	var keys []string
	for _, d := range clusteradmin.DefaultsIn(c.Snap.Nodes) {
		if d.Set != safedefaults.Safe {
			keys = append(keys, d.Exposure.String())
		}
	}
	risks := []string{}
	for _, e := range safedefaults.ParseExposure(strings.Join(keys, " ")) {
		if c.Lang == "zh" {
			risks = append(risks, e.RiskInChinese)
		} else {
			risks = append(risks, e.Risk)
		}
	}
	return risks
}
