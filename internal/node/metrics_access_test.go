// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
)

func TestMetricsNeedTheRightToSeeTheCluster(t *testing.T) {
	t.Parallel()
	keys := []auth.Key{{Secret: "right"}}
	users := []auth.User{
		{Name: "monitor", Role: auth.Viewer, Keys: keys},
		{Name: "former", Role: auth.Viewer, Keys: keys, Disabled: true},
		{Name: "shop", Keys: keys, Entries: []auth.Entry{{Resource: auth.Every(auth.Topic), Actions: auth.All}}},
	}
	for _, row := range []struct {
		situation, user, key string
		logOnly              bool
		want                 int
	}{
		{"a viewer", "monitor", "right", false, http.StatusOK},
		{"no login", "", "", false, http.StatusUnauthorized},
		{"a wrong key", "monitor", "wrong", false, http.StatusUnauthorized},
		{"an empty key", "monitor", "", false, http.StatusUnauthorized},
		{"a disabled user", "former", "right", false, http.StatusUnauthorized},
		{"an application", "shop", "right", false, http.StatusUnauthorized},
		{"no login in log-only mode", "", "", true, http.StatusOK},
	} {
		guard := auth.NewGuard(auth.Config{LogOnly: row.logOnly})
		guard.SetUsers(users)
		request := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		if row.user != "" {
			request.SetBasicAuth(row.user, row.key)
		}
		response := httptest.NewRecorder()
		onlyViewers(guard, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(response, request)
		if response.Code != row.want {
			t.Errorf("%s: status %d, want %d", row.situation, response.Code, row.want)
		}
		wantListed := row.want != http.StatusOK || row.logOnly
		if listed := len(guard.Refusals()) > 0; listed != wantListed {
			t.Errorf("%s: the refusals are %v", row.situation, guard.Refusals())
		}
	}
}
