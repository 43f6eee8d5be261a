// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package definitions

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
)

func readUser(t *testing.T, lines string) (*File, error) {
	return Read(strings.NewReader("users:\n- name: a\n  "+lines), t.TempDir()+"/file.yaml", Options{})
}

func TestPlaceholdersBecomeNoKeys(t *testing.T) {
	t.Parallel()
	for key, isPlaceholder := range map[string]bool{
		"${BILLING_KEY}":           true,
		"${KEY}":                   true,
		"prefix-${KEY:-fallback}":  true,
		"$BILLING_SECRET_KEY":      true,
		"$(BILLING_KEY)":           true,
		`"{{ billing_key }}"`:      true,
		`"%BILLING_KEY%"`:          true,
		"<%= ENV['KEY'] %>":        true,
		"<your-secret-key>":        true,
		"!env BILLING_SECRET":      true,
		"ENC[AES256_GCM,data:abc]": true,
		"op://shop/billing/key":    true,
		"$k3YtH4tIsL0ngEn0ugh":     false,
		"pa$$word{with}signs%":     false,
		"!!str 123456789012":       false,
		`"!Passw0rd-in-quotes"`:    false,
	} {
		f, err := readUser(t, "secretKey: "+key)
		if err != nil {
			t.Fatalf("%s: %v", key, err)
		}
		plan, err := f.PlanUsers(nil)
		if strings.Contains(fmt.Sprint(err), "secretKeyFile") != isPlaceholder || (len(plan.Missing) == 0) != isPlaceholder {
			t.Errorf("%s for a new user: got %v and %d users to create", key, err, len(plan.Missing))
		}
		plan, err = f.PlanUsers([]auth.User{{Name: "a"}})
		if err != nil || (len(plan.Warnings) > 0) != isPlaceholder {
			t.Errorf("%s for an existing user: got %v and the warnings %v", key, err, plan.Warnings)
		}
	}
}

func TestErrorsQuoteNoKey(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]string{
		"secretKey: *Passw0rdPassw0rd":                     "put it in quotes",
		"secretKey: !Passw0rdPassw0rd":                     "needs quotes",
		"secretKey: &Passw0rdPassw0rd":                     "has no value",
		"secretKey: @Passw0rdPassw0rd":                     "not valid YAML",
		"secretKeyFile: Passw0rdPassw0rd":                  "use secretKey",
		"<<: {secretKey:Passw0rdPassw0rd}":                 "a colon and a space",
		"<<: {secretKey: the-first-half,Passw0rdPassw0rd}": "unknown key in column",
	} {
		_, err := readUser(t, lines)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "Passw0rd") {
			t.Errorf("%s: got %s, want %s without the key", lines, text, want)
		}
	}
}

func TestUsersThatDiffer(t *testing.T) {
	t.Parallel()
	f, err := readUser(t, "secretKey: long-enough-secret\n  produce: [orders]\n  consume: [orders]")
	if err != nil {
		t.Fatal(err)
	}
	ledger := auth.Entry{Resource: auth.Resource{Kind: auth.Topic, Name: "ledger"}, Actions: auth.Sub}
	for _, c := range []struct {
		situation, differs, objection string
		change                        func(*auth.User)
	}{
		{"the same user", "", "", func(*auth.User) {}},
		{"a key that is being replaced", "", "", func(u *auth.User) { u.Keys = append([]auth.Key{{Secret: "new-secret"}}, u.Keys...) }},
		{"another key", "secret key", "would get another secret key", func(u *auth.User) { u.Keys[0].Secret = "another-secret" }},
		{"no key", "secret key", "would get another secret key", func(u *auth.User) { u.Keys = nil }},
		{"a role", "role", "", func(u *auth.User) { u.Role = auth.Admin }},
		{"a further right", "rights", "", func(u *auth.User) { u.Grant(ledger) }},
		{"a right less", "rights", "would get Sub on Topic:orders", func(u *auth.User) { u.Entries[0].Actions = auth.Pub }},
		{"a lock", "disabled", "is disabled, and would be enabled", func(u *auth.User) { u.Disabled = true }},
	} {
		u := auth.User{Name: "a", Keys: []auth.Key{{Secret: "long-enough-secret"}}}
		for _, e := range f.users[0].create.Entries {
			u.Grant(e)
		}
		c.change(&u)
		plan, err := f.PlanUsers([]auth.User{u})
		var got UserChange
		if len(plan.Differing) > 0 {
			got = plan.Differing[0]
		}
		if err != nil || strings.Join(got.Differs, ",") != c.differs || got.Objection != c.objection || strings.Contains(got.Text, "-secret") {
			t.Errorf("%s: got %q, %q, %q and %v", c.situation, got.Differs, got.Objection, got.Text, err)
		}
		if sets := got.Command.Secret != ""; sets != (c.differs == "secret key") {
			t.Errorf("%s: the key is set: %t", c.situation, sets)
		}
	}
}
