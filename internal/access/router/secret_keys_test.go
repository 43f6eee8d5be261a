// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import "testing"

func TestWhoGetsSecretKeysWithoutAccessControl(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ key, local, allowLocal, want bool }{
		{}, {local: true}, {allowLocal: true}, {local: true, allowLocal: true, want: true}, {key: true, want: true},
	} {
		err := Gate{AllowLocalAdmin: row.allowLocal}.CheckSecretKeys(Caller{HasKey: row.key}, row.local, "read the keys")
		if (err == nil) != row.want {
			t.Errorf("%+v: %v", row, err)
		}
	}
}
