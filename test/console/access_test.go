// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/goddard-mq/goddard/client"
)

// sendAs sends a message to the topic orders with the keys of the user shop.
func (s *server) sendAs(t *testing.T, secret string) error {
	t.Helper()
	p, err := client.NewProducer(client.NameServers(s.nameServer), client.SignWith(client.Credentials{AccessKey: "shop", SecretKey: secret}))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	_, err = p.Send(t.Context(), &client.Message{Topic: "orders", Body: []byte("x")})
	return err
}

// takeKey submits the open dialog, and returns the secret key that is shown.
func (b *browser) takeKey() string {
	b.t.Helper()
	b.press("dialog[open] [type=submit]", "")
	b.do(visible("#new-key"))
	b.screenshot("access-new-key", false)
	secret := run(b, chromedp.Evaluate[string](`document.querySelector("[name=secretKey]").value`))
	b.follow("#new-key button", "")
	return secret
}

// TestAccess manages a user in each language, and checks the effect of each step with a client.
func TestAccess(t *testing.T) {
	for lang, words := range map[string]struct{ allowed, refused, exists, noQuotas, lockedOut, ended, sent string }{
		"en": {"Allowed.", "Refused.", "exists already", "no quotas", "is locked out", "ended key", "sent"},
		"zh": {"允许。", "拒绝。", "已存在", "暂无配额", "请联系管理员", "已失效的密钥", "发送"},
	} {
		t.Run(lang, func(t *testing.T) {
			s := startServer(t, nil, "--auth")
			if err := s.call("POST", "/topics", map[string]any{"name": "orders"}, nil); err != nil {
				t.Fatal(err)
			}
			b := openBrowser(t, s)
			if b.login(); lang == "zh" {
				b.follow("header [data-language]", "")
			}
			expect := func(what, secret string, served bool) {
				t.Helper()
				if err := s.sendAs(t, secret); (err == nil) != served {
					t.Fatalf("%s: %v", what, err)
				}
			}
			dialog := func(id string, steps ...step) { b.dialog("[data-open="+id+"]", ""); b.do(steps...) }
			confirm := func(button string) { b.press(button, ""); b.follow("#ask .danger", "") }
			check := func(want string) {
				b.do(enter("#check [name=resource]", "Topic:orders\r"))
				b.find("[data-decision]", want)
			}

			b.open("/access")
			dialog("create", enter("#create [name=name]", "admin\r"))
			b.find("#create .error", words.exists)
			b.open("/access")
			dialog("create", enter("#create [name=name]", "shop"))
			first := b.takeKey()
			expect("without a right", first, false)
			check(words.refused)
			dialog("grant", enter("#grant [name=resource]", "Topic:orders"), click("#grant [value=Pub]"), enter("#grant [name=from]", "127.0.0.1, 10.0.0.0/8"))
			b.screenshot("access-grant-"+lang, false)
			b.save()
			dialog("rotate")
			second := b.takeKey()
			expect("the old key", first, true)
			b.do(enter("#check [name=from]", "10.1.1.1"))
			check(words.allowed)
			b.screenshot("access-user-"+lang, false)
			dialog("retire")
			b.find("#retire .lost", "127.0.0.1")
			b.save()
			expect("the ended key", first, false)
			b.find("#activity .badge", words.ended)
			b.follow("#activity .head a", "")
			b.find("#activity td", "orders")
			b.find("#activity td", words.sent)
			b.screenshot("activity-"+lang, false)
			b.open("/access/shop")
			for _, disabled := range []bool{true, false} {
				dialog("change")
				b.set("disabled", fmt.Sprint(disabled))
				b.set("role", "viewer")
				b.save()
				expect("after a change of the state", second, !disabled)
			}
			dialog("password", enter("#password input", "correct horse"))
			b.save()
			b.open("/users")
			b.find("td", "shop")

			b.open("/quotas")
			dialog("create", enter("#create [name=name]", "shop"), enter("#create [name=messages]", "777"))
			b.save()
			dialog("change-user-shop", enter("#change-user-shop [name=bytes]", "204800"))
			b.screenshot("quota-dialog-"+lang, false)
			b.save()
			b.find("td", "777")
			b.find("td", "iB")
			for _, width := range []int64{390, 1360} {
				b.show(width, 800, "light")
				for _, path := range []string{"/access", "/access/shop", "/audit", "/quotas"} {
					b.open(path)
					b.screenshot(fmt.Sprint(width, strings.ReplaceAll(path, "/", "-"), "-", lang), false)
					b.until(fmt.Sprintf(`document.documentElement.scrollWidth <= %d && !/%s|%s|correct horse/.test(document.body.innerHTML)`, width, first, second))
				}
			}
			confirm("td form button")
			b.find(".empty", words.noQuotas)

			s.must(t, "POST", "/access/shop/rights", object{"resource": "Topic:orders", "actions": []string{"Pub"}, "from": "192.0.2.1"}, nil)
			b.open("/access/shop")
			confirm("#rights td button")
			b.until(`(rows => rows.length === 1 && rows[0].innerText.includes("192.0.2.1"))(document.querySelectorAll("#rights tbody tr"))`)
			expect("after the right was removed", second, false)
			s.must(t, "PUT", "/access/shop", object{"disabled": true}, nil)
			b.open("/users")
			b.find("td .badge.bad", "")
			form := url.Values{"name": {"shop"}, "password": {"correct horse"}}.Encode()
			b.until(`!!fetch("login", { method: "POST", body: new URLSearchParams("` + form + `") }).then(r => r.text()).then(text => window.page = text)`)
			b.until(`window.page.includes("` + words.lockedOut + `")`)
			b.open("/access/shop")
			dialog("delete", enter("#delete [data-confirm]", "shop"))
			b.find("#delete .lost", "") // its key
			b.save()
			b.until(`!document.querySelector("table").innerText.includes("shop")`)
			if err := s.call("DELETE", "/access/admin", nil, nil); err == nil || !strings.Contains(err.Error(), "lock yourself out") {
				t.Errorf("an administrator deletes itself: %v", err)
			}
		})
	}
}

func TestAuditLogOfAllServers(t *testing.T) {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{"--auth", "--cluster-key-file", key, "--ha-listen", "127.0.0.1:0"}
	first := startServer(t, nil, flags...)
	second := startServer(t, nil, append(flags, "--join", first.nameServer)...)
	for _, s := range []*server{first, second} {
		if err := s.call("DELETE", "/users/nobody", nil, nil); err == nil {
			t.Fatal("a user that does not exist was deleted")
		}
	}
	b := openBrowser(t, first)
	b.login()
	b.open("/audit?q=nobody")
	b.until(`document.readyState === "complete" && (document.querySelectorAll(".log tbody tr").length === 2 || !!location.reload())`)
	for query, want := range map[string]int{"": 1, "&servers=all": 2, "&servers=all&page=2": 0} {
		var page struct{ Entries []struct{ Server string } }
		if err := first.call("GET", "/audit?q=nobody"+query, nil, &page); err != nil || len(page.Entries) != want || want == 2 && page.Entries[0] == page.Entries[1] {
			t.Errorf("%q: %+v, %v", query, page, err)
		}
	}
	if err := first.call("GET", "/audit/export?servers=all", nil, nil); err != nil {
		t.Error(err)
	}
}
