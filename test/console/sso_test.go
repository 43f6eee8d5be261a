// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"archive/zip"
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const clientSecret = "the-secret-of-the-console"

// signOnSite is npm's oidc-provider, and three servers with access control behind a load balancer.
type signOnSite struct {
	t            *testing.T
	url, issuer  string
	servers      []*server
	flags        []string
	clusterKey   string // the path of the file
	stopProvider func()
	lastCookie   atomic.Pointer[string] // the last Cookie header that the load balancer has seen
}

func (s *signOnSite) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func startSignOnSite(t *testing.T) *signOnSite {
	s := &signOnSite{t: t}
	// The first server begins each login, and the second gets the callback. Other requests go to the servers in turn.
	var turn atomic.Int64
	balancer := httptest.NewUnstartedServer(http.StripPrefix("/mq", &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			i := slices.Index([]string{"/login/oidc", "/login/oidc/callback"}, r.In.URL.Path)
			if i < 0 {
				i = int(turn.Add(1)) % len(s.servers)
			}
			if cookie := r.In.Header.Get("Cookie"); cookie != "" {
				s.lastCookie.Store(new("Cookie: " + cookie))
			}
			target, _ := url.Parse(s.servers[i].url)
			r.SetURL(target)
			r.Out.Host = r.In.Host
		},
	}))
	t.Cleanup(balancer.Close)
	// For the browser's rules about cookies, localhost is another site than the provider's 127.0.0.1.
	s.url = "http://" + strings.Replace(balancer.Listener.Addr().String(), "127.0.0.1", "localhost", 1) + "/mq"
	s.startProvider()

	file := func(content string) string {
		path := filepath.Join(t.TempDir(), "file")
		s.check(os.WriteFile(path, []byte(content), 0o600))
		return path
	}
	s.clusterKey = file(strings.Repeat("c", 64))
	s.flags = []string{
		"--auth", "--cluster-key-file", s.clusterKey, "--ha-listen", "127.0.0.1:0", "--groups", "1",
		"--oidc-issuer", s.issuer, "--oidc-console-url", s.url, "--oidc-client-id", "goddard",
		"--oidc-client-secret-file", file(clientSecret), "--oidc-session-key-file", file(strings.Repeat("s", 64)),
		"--oidc-roles-claim", "realm_access.roles", "--oidc-admins", "mq-admin", "--oidc-viewers", "mq-viewer",
	}
	s.servers = []*server{startServer(t, nil, s.flags...)}
	for range 2 {
		s.servers = append(s.servers, startServer(t, nil, append(s.flags, "--join", s.servers[0].nameServer)...))
	}
	balancer.Start()
	return s
}

func (s *signOnSite) startProvider() {
	install := exec.Command("npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund")
	install.Dir = "provider"
	if out, err := install.CombinedOutput(); err != nil {
		s.t.Fatalf("install oidc-provider: %v: %s", err, out)
	}
	cmd := exec.Command("node", "provider/provider.mjs", s.url, clientSecret)
	cmd.Stderr = s.t.Output()
	out, err := cmd.StdoutPipe()
	s.check(err)
	s.check(cmd.Start())
	s.stopProvider = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	s.t.Cleanup(s.stopProvider)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if s.issuer = lines.Text(); strings.HasPrefix(s.issuer, "http://") {
			return
		}
	}
	s.t.Fatal("the provider did not start")
}

// send returns the status and the body of a response. header has the form "NAME: VALUE".
func (s *signOnSite) send(method, address, header, body string) (int, string) {
	req, err := http.NewRequest(method, address, strings.NewReader(body))
	s.check(err)
	if name, value, ok := strings.Cut(header, ": "); ok {
		req.Header.Set(name, value)
	}
	resp, err := http.DefaultClient.Do(req)
	s.check(err)
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	s.check(err)
	return resp.StatusCode, string(text)
}

// await repeats a request to the API until the response has a status and contains a text.
func (s *signOnSite) await(route, header, body string, status int, text string) {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	for end := time.Now().Add(timeout); ; time.Sleep(200 * time.Millisecond) {
		got, response := s.send(method, s.url+"/api/v1"+path, header, body)
		if got == status && strings.Contains(response, text) {
			return
		} else if time.Now().After(end) {
			s.t.Fatalf("%s: %d %s, want %d and %q", route, got, response, status, text)
		}
	}
}

// bearer returns the header with a new access token of the provider.
func (s *signOnSite) bearer() string {
	_, text := s.send("POST", s.issuer+"/token", "Content-Type: application/x-www-form-urlencoded",
		"grant_type=client_credentials&resource=urn:goddard&client_id=goddard&client_secret="+clientSecret)
	var response struct {
		Token string `json:"access_token"`
	}
	if json.Unmarshal([]byte(text), &response) != nil || response.Token == "" {
		s.t.Fatalf("no access token in %s", text)
	}
	return "Authorization: Bearer " + response.Token
}

// signOn goes from the login page through the pages of the provider.
func (b *browser) signOn(account string) {
	b.t.Helper()
	b.follow("a", "Log in with single sign-on")
	b.do(enter("input[name=login]", account), enter("input[name=password]", "any"))
	b.follow("button", "Sign-in")
	b.follow("button", "Continue")
}

// signOff logs out of the console and of the provider.
func (b *browser) signOff() {
	b.t.Helper()
	b.do(click(".account summary"))
	b.follow("button", "Log out")
	b.until(`!document.querySelector("[role=alert]")`)
	b.screenshot("single-sign-on", false)
	b.follow("a", "Also log out")
	b.follow("button", "Yes")
}

func TestSingleSignOn(t *testing.T) {
	t.Parallel()
	s := startSignOnSite(t)
	token := s.bearer()
	s.await("POST /topics", token, `{"name":"orders","queues":1}`, 200, "")
	s.await("POST /topics/orders/messages", token, `{"body":"parcel"}`, 200, "")
	s.await("POST /groups/billing/receive", token, `{"topic":"orders"}`, 200, "parcel")
	s.await("POST /access", token, `{"name":"shop"}`, 200, "")
	s.await("GET /audit?servers=all&via=remoting&q=shop", token, "", 200, `"onBehalfOf":"oidc:goddard"`)

	t.Log("a person returns to the requested page, and the brokers record who has made a change")
	b := openBrowser(t, &server{url: s.url + "/"})
	b.s.url = s.url
	b.open("/topics")
	b.signOn("alice.mq-admin")
	b.press("button", "Create a topic")
	b.do(enter("dialog[open] input[name=name]", "returns"))
	b.follow("dialog button", "Create")
	s.await("GET /audit?servers=all&via=console&q=returns", token, "", 200, `"user":"oidc:alice"`)
	s.await("GET /audit?servers=all&via=remoting&q=returns", token, "", 200, `"onBehalfOf":"oidc:alice"`)

	t.Log("a logout ends the session at all servers")
	cookie := *s.lastCookie.Load()
	s.awaitAtAll(cookie, 200)
	b.signOff()
	s.awaitAtAll(cookie, 401)

	t.Log("a person named admin has only the role from the provider")
	b.open("/users")
	b.signOn("admin.mq-viewer")
	b.find("main", "user oidc:admin has the role viewer")
	b.signOff()

	t.Log("no role means no entry")
	b.open("/topics")
	b.signOn("bob.sales")
	b.find(".error", "no role")

	for how, reason := range map[string]string{
		"expired":          "token is expired",
		"foreign-audience": "expected audience",
		"foreign-issuer":   "different provider",
		"foreign-key":      "failed to verify signature",
		"unsigned":         "unexpected signature algorithm",
	} {
		s.send("POST", s.issuer+"/spoil?"+how, "", "")
		b.open("/topics")
		b.follow("a", "Log in with single sign-on")
		b.find(".error", reason)
		s.await("GET /topics", s.bearer(), "", 401, reason)
	}
	s.checkSecretIsHidden()

	t.Log("without the provider, tokens stay valid, a server starts, and local users log in")
	s.stopProvider()
	s.awaitAtAll(token, 200)
	b.s = startServer(t, nil, s.flags...)
	b.open("/login/oidc")
	b.find(".error", "not available")
	b.login()
}

// awaitAtAll waits until each server answers a request with the given status.
func (s *signOnSite) awaitAtAll(header string, status int) {
	s.t.Helper()
	for _, server := range s.servers {
		direct := signOnSite{t: s.t, url: server.url}
		direct.await("GET /account", header, "", status, "")
	}
}

// checkSecretIsHidden searches the printed settings and a debug bundle for the client secret.
func (s *signOnSite) checkSecretIsHidden() {
	search := func(where string, content []byte, err error) {
		if err != nil || strings.Contains(string(content), clientSecret) {
			s.t.Fatalf("%s: %v: %s", where, err, content)
		}
	}
	path := filepath.Join(s.t.TempDir(), "bundle.zip")
	for _, args := range [][]string{
		append([]string{"server", "--print-config", "--data", s.t.TempDir()}, s.flags...),
		{"debug", "bundle", path, "--cpu-profile", "0", "-n", s.servers[0].nameServer},
	} {
		cmd := goddard(args...)
		cmd.Env = []string{"HOME=" + s.t.TempDir(), "GODDARD_CLUSTER_KEY_FILE=" + s.clusterKey}
		out, err := cmd.CombinedOutput()
		search(fmt.Sprint(args), out, err)
	}
	bundle, err := zip.OpenReader(path)
	s.check(err)
	defer func() { _ = bundle.Close() }()
	for _, f := range bundle.File {
		content, err := fs.ReadFile(bundle, f.Name)
		search(f.Name, content, err)
	}
}
