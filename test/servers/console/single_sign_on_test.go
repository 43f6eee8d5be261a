// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/console/account"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/ops/accessops"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/testcluster/testoidc"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// visitor sends requests with one header, such as its cookie.
type visitor struct {
	r             *rig
	header, value string
}

// expect sends a request, and checks the status and a part of the response.
func (v visitor) expect(route, body string, status int, text string) *httptest.ResponseRecorder {
	v.r.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	req := httptest.NewRequest(method, path, strings.NewReader(body))
	req.Header.Set(v.header, v.value)
	w := httptest.NewRecorder()
	v.r.console.ServeHTTP(w, req)
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		v.r.t.Fatalf("%s: %d %s, want %d and %q", route, w.Code, w.Body, status, text)
	}
	return w
}

// signOn logs in, and returns the browser with its session and the address to which the console has sent it.
func (r *rig) signOn(p *testoidc.Provider, next string, c testoidc.Claims) (visitor, string) {
	r.t.Helper()
	browser := visitor{r, "Cookie", ""}
	visit := func(path string) string {
		w := browser.expect("GET "+path, "", http.StatusSeeOther, "")
		for _, cookie := range w.Result().Cookies() {
			if !cookie.HttpOnly || !cookie.Secure || cookie.SameSite != http.SameSiteLaxMode {
				r.t.Errorf("unprotected cookie %v", cookie)
			}
			browser.value = cookie.Name + "=" + cookie.Value
		}
		return w.Header().Get("Location")
	}
	location := visit(p.Authorize(visit("/login/oidc?next="+url.QueryEscape(next)), c))
	return browser, location
}

func TestSignOnGivesNoRightsOfALocalUser(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	r := startWith(t, options{sso: &p.Config})
	browser, _ := r.signOn(p, "/", testoidc.Claims{"preferred_username": "admin", "groups": "viewers"})
	browser.expect("GET /account", "", 200, "You use single sign-on")
	browser.expect("GET /api/v1/users", "", 403, "user oidc:admin has the role viewer")
	change := fmt.Sprintf(`{"old":%q,"new":"long enough"}`, r.console.FirstPassword())
	browser.expect("PUT /api/v1/account", change, 400, "identity provider")
	local := map[string]any{"name": "oidc:admin", "password": "long enough", "role": "admin"}
	if status, text := r.call("POST", "/users", local, nil); status != 400 {
		t.Errorf("a local user with the prefix: %d %s", status, text)
	}

	person, _ := r.console.SSO.Session(strings.TrimPrefix(browser.value, api.SessionCookie+"="))
	stream := &api.Call{Services: r.console.Services, User: account.UserFor(person)}
	before := stream.StillLoggedIn()
	browser.expect("POST /logout", "", 200, p.Config.Issuer+"/logout?client_id=goddard")
	browser.expect("GET /api/v1/account", "", 401, "log in first")
	if !before || stream.StillLoggedIn() {
		t.Error("a stream must last exactly until the logout")
	}
	var log accessops.AuditPage
	r.must("GET", "/audit?user=oidc:admin", nil, &log)
	if e := log.Entries; len(e) != 4 || e[0].Action != api.LogOut || e[0].Error != "" || !e[2].Refused || e[3].Action != api.LogIn {
		t.Errorf("audit log: %+v", e)
	}
}

func TestSignOnReturnsOnlyToTheConsole(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	r := startWith(t, options{sso: &p.Config})
	for next, want := range map[string]string{
		"/topics?q=a": "/topics?q=a", "//other.test": "/", "https://other.test": "/", "@other.test": "/", `/\other.test`: "/",
	} {
		if _, got := r.signOn(p, next, nil); got != p.Config.ConsoleURL+want {
			t.Errorf("%s leads to %s", next, got)
		}
	}
	visitor{r, "Cookie", "lang=zh"}.expect("GET /login/oidc/callback?state=x&code=y", "", 400, "此次登录已过期")
}

func TestSignOnTokenSendsAndReceives(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	users := auth.NewDirectory(auth.DirectoryConfig{Store: metadata.InMemory(), Guard: auth.NewGuard(auth.Config{})})
	r := startWith(t, options{sso: &p.Config, users: users})
	with := func(c testoidc.Claims) visitor { return visitor{r, "Authorization", "Bearer " + p.Token(c)} }
	const send, body = "POST /api/v1/topics/orders/messages", `{"body":"parcel"}`
	program := with(nil)
	program.expect("POST /api/v1/topics", `{"name":"orders","queues":1}`, 200, "")
	program.expect(send, body, 200, "")
	var got groupops.Received
	testrun.Eventually(t, "the message arrives", func() bool {
		w := program.expect("POST /api/v1/groups/billing/receive", `{"topic":"orders"}`, 200, "")
		return json.Unmarshal(w.Body.Bytes(), &got) == nil && len(got.Messages) == 1
	})
	receipts := fmt.Sprintf(`{"receipts":[%q]}`, got.Messages[0].Receipt)
	program.expect("POST /api/v1/groups/billing/acknowledge", receipts, 200, `"acknowledged":1`)

	with(testoidc.Claims{"groups": "viewers"}).expect(send, body, 403, "needs the role operator")
	with(testoidc.Claims{"groups": "sales"}).expect("GET /api/v1/topics", "", 403, "no role")
	with(testoidc.Claims{"groups": nil}).expect("GET /api/v1/topics", "", 403, "--oidc-roles-claim")
	with(testoidc.Claims{"aud": "wiki"}).expect(send, body, 401, "audience")
}

func TestSignOnProviderHangs(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	asked, hang := context.WithCancel(t.Context())
	defer hang()
	release := make(chan struct{})
	p.Handle("/keys", func(_ http.ResponseWriter, r *http.Request) {
		hang()
		select {
		case <-release:
		case <-r.Context().Done():
		}
	})
	r := startWith(t, options{sso: &p.Config})
	<-asked.Done()
	r.must("GET", "/users", nil, nil)
	browser := visitor{r, "Content-Type", "application/x-www-form-urlencoded"}
	browser.expect("GET /login", "", 200, "Log in with single sign-on")
	browser.expect("POST /login", "name=admin&password="+r.console.FirstPassword(), 303, "")
	close(release) // the provider answers with an empty body
	browser.expect("GET /login/oidc", "", 503, "not available")
	visitor{r, "Authorization", "Bearer " + p.Token(nil)}.expect("GET /api/v1/topics", "", 503, "not available")
}

func TestSignOnIsOffByDefault(t *testing.T) {
	t.Parallel()
	program := visitor{start(t), "Authorization", "Bearer token"}
	program.expect("GET /api/v1/topics", "", 401, "which is off")
	program.expect("GET /login/oidc", "", 404, "")
}
