// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package auth

import "testing"

func TestLoginsThatProveNoAdministrator(t *testing.T) {
	t.Parallel()
	cfg := Config{LogOnly: true} // requests about users are refused even then
	cfg.Inner.AccessKey, cfg.Inner.SecretKey = "servers", "of-the-test"
	g := NewGuard(cfg)
	g.SetUsers([]User{{Name: "operator", Role: Admin}, {Name: "billing"}})
	for certificate, want := range map[string]bool{"operator": true, "billing": false, "": false, "servers": false, ServerUser: false} {
		k := g.Begin(Caller{Addr: client}, "list the users")
		k.Certified(certificate)
		if k.Administrator(); k.Passes() != want {
			t.Errorf("a certificate with the name %q is admitted: %v", certificate, !want)
		}
	}
}
