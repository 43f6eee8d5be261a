// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/clusterops"
)

// startSaving returns a console whose broker saves its changed settings, as that of a server does.
func startSaving(t *testing.T) *rig {
	path := filepath.Join(t.TempDir(), "broker.properties")
	return startWith(t, options{broker: func(c *broker.Config) { c.Identity.ChangesPath = path }})
}

func (r *rig) setting(key string) clusterops.SettingRow {
	r.t.Helper()
	var p clusterops.BrokerPage
	if r.must("GET", "/brokers/broker-a?key="+key, nil, &p); len(p.Settings) != 1 {
		r.t.Fatalf("the settings named %s are %+v", key, p.Settings)
	}
	return p.Settings[0]
}

func TestSettingThatStopsSendsNeedsItsPlan(t *testing.T) {
	t.Parallel()
	r := startSaving(t)
	const path = "/brokers/broker-a/settings"
	closing := map[string]any{"key": "brokerPermission", "value": "4", "all": true}
	if status, text := r.call("PUT", path, closing, nil); status != http.StatusConflict || !strings.Contains(text, `"outage"`) {
		t.Fatalf("without a confirmation: %d %s", status, text)
	}
	var preview api.Done
	r.must("PUT", api.PlansPrefix+path, closing, &preview)
	closing["confirm"] = preview.Plan.Token
	r.must("PUT", path, closing, nil)
	if row := r.setting("brokerPermission"); row.Value != "4" || !row.Set {
		t.Errorf("after the confirmation: %+v", row)
	}
}

func TestOwnAddressIsNotOfferedForAll(t *testing.T) {
	t.Parallel()
	r := startSaving(t)
	change := map[string]any{"key": "brokerIP1", "value": "localhost", "all": true, "force": true}
	if status, text := r.call("PUT", "/brokers/broker-a/settings", change, nil); status != http.StatusBadRequest {
		t.Errorf("an address for all brokers: %d %s", status, text)
	}
	if row := r.setting("brokerIP1"); row.Change != "immediately" {
		t.Errorf("a new address takes effect %s", row.Change)
	}
	for key, want := range map[string]bool{"brokerIP1": false, "maxMessageSize": true} {
		if offered := strings.Contains(r.page("/brokers/broker-a?key="+key), `name="all"`); offered != want {
			t.Errorf("%s is offered for all brokers: %t", key, offered)
		}
	}
}

func TestUnsetOfASavedDefault(t *testing.T) {
	t.Parallel()
	r := startSaving(t)
	r.must("PUT", "/brokers/broker-a/settings", map[string]any{"key": "fileReservedTime", "value": "72"}, nil)
	r.shows("/brokers/broker-a", `data-open="unset" data-from="?key=fileReservedTime"`)
	r.must("DELETE", "/brokers/broker-a/settings?key=fileReservedTime", nil, nil)
	if row := r.setting("fileReservedTime"); row.Set || row.Value != "72" {
		t.Errorf("after the unset: %+v", row)
	}
}
