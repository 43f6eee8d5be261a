// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/config/safedefaults"
)

// A running broker changes one setting after the other, so each step must be valid, in both directions.
func TestSafeDefaultsCanBeAdoptedAndReverted(t *testing.T) {
	t.Parallel()
	builtIn := DefaultConfig()
	live := config.NewLive(builtIn)
	for _, e := range safedefaults.Table {
		if _, changed, err := live.Set(e.Key, e.Value); err != nil || !changed {
			t.Errorf("%s=%s: changed is %t, error %v: want a setting with another built-in value", e.Key, e.Value, changed, err)
		}
		if got, _ := config.Get(live.Load(), e.Key); got != e.Value {
			t.Errorf("%s is %q, want %q without a restart", e.Key, got, e.Value)
		}
		scope := config.ScopeOf(e.Key)
		if scope != config.Behavior && scope != config.Allowance && e.Key != "minInSyncReplicas" {
			t.Errorf("%s has the scope %q, so replicas do not inherit it", e.Key, scope)
		}
		if !strings.HasSuffix(e.Risk, ".") || !strings.HasSuffix(e.RiskInChinese, "。") {
			t.Errorf("%s needs a sentence about its risk, in English and in Chinese", e.Key)
		}
	}
	for _, e := range safedefaults.Table {
		value, _ := config.Get(&builtIn, e.Key)
		if _, _, err := live.Set(e.Key, value); err != nil {
			t.Errorf("%s=%s: %v", e.Key, value, err)
		}
	}
}
