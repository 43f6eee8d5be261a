// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
)

func FuzzClaims(f *testing.F) {
	f.Add("roles.name", `{"sub":"1","roles":[{"name":"ops"},7,null]}`)
	f.Add("roles", `{"sub":"1","roles":{"ops":{"1":"a"}},"preferred_username":["a\nb"]}`)
	f.Add("email", `{"sub":"1","email":["ops"],"email_verified":{}}`)
	f.Fuzz(func(t *testing.T, path, payload string) {
		_, all := decodeToken("e30." + base64.RawURLEncoding.EncodeToString([]byte(payload)) + ".")
		cfg := DefaultConfig()
		cfg.RolesClaim = path
		cfg.Admins = []string{"ops"}
		p, err := cfg.personOf(merge(all, claims{}))
		if (err == nil) != (p.Role == auth.Admin) || strings.ContainsAny(p.Name, "\r\n") {
			t.Errorf("%+v, %v", p, err)
		}
	})
}
