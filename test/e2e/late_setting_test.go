// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A slow broker executes a decided change of a setting after the next change of that setting, or after its unset.
func TestLateRequestKeepsTheNewerSetting(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, setup{groups: 1})
		c.startAll()
		master := c.master()
		original := master.setting("dedupMaxIds")
		client := remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())
		defer func() { _ = client.Close() }()
		set := func(scope protocol.Scope, value string) (decided protocol.Scope) {
			t.Helper()
			req := &remoting.Command{Code: protocol.UpdateBrokerConfig, Header: header.Of(&scope), Body: []byte("dedupMaxIds=" + value)}
			resp, err := client.Call(t.Context(), master.broker, req)
			if err != nil || resp.Code != protocol.Success {
				t.Fatalf("set %s: response %+v, error %v", value, resp, err)
			}
			var decision protocol.Decision
			if err := header.Decode(resp.Fields, &decision); err != nil {
				t.Fatal(err)
			}
			return protocol.Scope{Decided: decision.Decided}
		}
		everywhere := protocol.Scope{Groups: brokerName, All: true}
		var older protocol.Scope
		testrun.Eventually(t, "the controllers decide a change", func() bool {
			older = set(everywhere, "100000")
			return older.Decided != ""
		})
		set(set(everywhere, "200000"), "200000")

		set(older, "100000")
		if got := master.setting("dedupMaxIds"); got != "200000" {
			t.Errorf("the setting is %s, want the newer value 200000", got)
		}

		master.awaitOutput(true, "", "config", "unset", "dedupMaxIds")
		set(older, "100000")
		if got := master.setting("dedupMaxIds"); got != original {
			t.Errorf("after an unset, the setting is %s, want %s", got, original)
		}
	})
}
