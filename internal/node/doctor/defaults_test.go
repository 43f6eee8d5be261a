// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/config/safedefaults"
)

func TestRisksOfDefaults(t *testing.T) {
	t.Parallel()
	cfg := doctorConfig(t)
	cfg.Broker.Timer.Recall = true
	d := &diagnosis{cfg: &cfg}
	d.checkDefaults()
	got := d.findings[0]
	if got.Severity != Warning || !strings.Contains(got.Remedy, safedefaults.AdoptCommand) {
		t.Errorf("with RocketMQ's defaults: %+v", got)
	}
	for _, e := range safedefaults.Table {
		if shown := strings.Contains(got.Text, e.Risk); shown == (e.Key == "recallMessageEnable") {
			t.Errorf("the risk of %s is shown: %t", e.Key, shown)
		}
	}
	cfg.Broker.Defaults = safedefaults.Safe
	d.checkDefaults()
	if got := d.findings[1]; got.Severity != OK {
		t.Errorf("with the safe defaults: %+v", got)
	}
}
