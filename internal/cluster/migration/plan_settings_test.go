// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
)

func TestPlanHasAllSettingsOfTheData(t *testing.T) {
	t.Parallel()
	p := Plan{Source: &Source{Settings: map[string]string{"listenPort": "10911"}}}
	for _, key := range config.DataKeys() {
		p.Source.Settings[key] = "true"
	}
	script := strings.Join(p.writeSettings(), "\n")
	for key := range p.Source.Settings {
		if got := strings.Contains(script, " "+key+"="); got != (key != "listenPort") {
			t.Errorf("%s is in the plan: %t", key, got)
		}
	}
}

func TestPlanLeavesOutTheDefaultsThatGoddardReplaces(t *testing.T) {
	t.Parallel()
	p := Plan{Source: &Source{Settings: map[string]string{CheckLimit: "15", "holdUnreadMessages": "false"}}}
	script := strings.Join(p.writeSettings(), "\n")
	if strings.Contains(script, CheckLimit) || !strings.Contains(script, "holdUnreadMessages=false") {
		t.Errorf("want only the value that an operator has chosen:\n%s", script)
	}
}
