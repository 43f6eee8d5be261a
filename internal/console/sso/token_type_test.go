// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso_test

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testoidc"
)

func TestOnlyAccessAndIDTokensAreAccepted(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	s := start(t, p.Config, deps(0))
	for _, row := range []struct {
		header   string
		claims   claims
		accepted bool
	}{
		{"at+jwt", nil, true},
		{"JWT", claims{"typ": "Bearer", "scope": "offline_access refresh_token"}, true},
		{"JWT", claims{"tokenType": "access-token", "type": "normal-user"}, true},
		{"JWT", claims{"token_use": "id"}, true},
		{"JWT", claims{"tokenType": "refresh-token"}, false},
		{"JWT", claims{"tokenType": "access-token", "TokenType": "refresh-token"}, false},
		{"JWT", claims{"typ": "Refresh"}, false},
		{"JWT", claims{"typ": "Offline"}, false},
		{"JWT", claims{"token_use": "refresh"}, false},
		{"JWT", claims{"events": claims{"http://schemas.openid.net/event/backchannel-logout": claims{}}}, false},
		{"rt+jwt", nil, false},
		{"logout+jwt", nil, false},
	} {
		_, err := s.VerifyBearer(t.Context(), p.TokenOfType(row.header, row.claims))
		if (err == nil) != row.accepted {
			t.Errorf("%v: %v", row, err)
		}
	}
}
