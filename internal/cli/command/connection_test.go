// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"io"
	"strings"
	"testing"
)

func TestWarningOfOverriddenUser(t *testing.T) {
	for _, tt := range []struct {
		user, contextKey, variableKey string
		actsAsUser                    bool
		want                          int
	}{
		{user: "shop", contextKey: "key", want: 1},
		{user: "shop", contextKey: "key", actsAsUser: true},
		{user: "shop", contextKey: "key", variableKey: "key"},
		{user: "shop"},
		{contextKey: "key"},
	} {
		t.Setenv(AccessKeyVariable, tt.user)
		t.Setenv("GODDARD_CLUSTER_KEY_FILE", tt.variableKey)
		var out strings.Builder
		c := Connection{KeyFile: tt.contextKey, ActsAsUser: tt.actsAsUser, ErrOut: func() io.Writer { return &out }}
		c.warnOfOverriddenUser()
		c.warnOfOverriddenUser()
		if strings.Count(out.String(), "warning") != tt.want {
			t.Errorf("%+v: got %q", tt, out.String())
		}
	}
}
