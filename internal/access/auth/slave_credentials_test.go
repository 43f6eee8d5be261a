// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/signing"
)

func TestKeysOfASlave(t *testing.T) {
	t.Parallel()
	reader := User{Name: "reader", Keys: []Key{{Secret: "r"}}}
	first := User{Name: "first", Role: Admin, Keys: []Key{{Secret: "1"}}}
	second := User{Name: "second", Role: Admin, Keys: []Key{{Secret: "2"}}}
	for situation, row := range map[string]struct {
		cfg            Config
		inFile, stored []User
		want           string
	}{
		"the file has administrators": {inFile: []User{reader, first, second}, want: "first"},
		"the file has none":           {inFile: []User{reader}, stored: []User{first}, want: ServerUser},
		"a user overrides an account": {inFile: []User{first, second}, stored: []User{first}, want: "second"},
		"there is a cluster key":      {cfg: Config{Keyed: true}, inFile: []User{first}},
		"the servers have keys": {
			cfg:    Config{Inner: signing.Credentials{AccessKey: "inner", SecretKey: "i"}},
			inFile: []User{first},
			want:   "inner",
		},
	} {
		g := NewGuard(row.cfg)
		g.SetUsers(row.stored)
		g.SetPlain(Plain{Users: row.inFile})
		if got := g.SlaveCredentials(); got.AccessKey != row.want || (got.SecretKey == "") != (row.want == "") {
			t.Errorf("%s: the slave signs as %q, want %q", situation, got.AccessKey, row.want)
		}
	}
}
