// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/confidential"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var rootKeys = signing.Credentials{AccessKey: "root", SecretKey: "the-secret-key-of-root"}

var withRoot = ` --auth --set initAuthenticationUser={"username":"root","password":"` + rootKeys.SecretKey + `"}`

// tap records what the connections of a client carry.
type tap struct {
	mu   sync.Mutex
	seen strings.Builder
}

func (t *tap) record(b []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seen.Write(b)
}

func (t *tap) has(text string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Contains(t.seen.String(), text)
}

type tappedConn struct {
	net.Conn
	tap *tap
}

func (c tappedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.tap.record(b[:n])
	return n, err
}

func (c tappedConn) Write(b []byte) (int, error) {
	c.tap.record(b)
	return c.Conn.Write(b)
}

// tappedAdmin completes cfg, and connects as a command without TLS options does.
func (s *site) tappedAdmin(cfg admin.Config, dial tlsconfig.DialFunc) (*admin.Conn, *tap) {
	network := new(tap)
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return (*tlsconfig.Endpoint)(nil).Secure(ctx, tappedConn{conn, network}, addr)
	}
	a, err := admin.New(cfg)
	check(s.t, err)
	s.t.Cleanup(func() { _ = a.Close() })
	return a, network
}

var createShop = auth.Command{Op: auth.OpCreate, Name: "shop", Secret: "the-secret-key-of-shop"}

func TestToolsEncryptSecretKeys(t *testing.T) {
	for _, way := range []string{testsite.Host(0), balancer} {
		virtual.Run(t, way, func(t *testing.T) {
			s := startSite(t, 1, strings.Fields("--listener "+outside+withRoot)...)
			dial := s.client.Dial
			if way == balancer {
				dial = s.dial
			}
			a, network := s.tappedAdmin(admin.Config{NameServers: []string{way}, Credentials: rootKeys}, dial)
			ctx := t.Context()
			_, err := accessadmin.ChangeUser(ctx, a, admin.Target{}, createShop)
			check(t, err)
			users, err := accessadmin.CopyUsers(ctx, a, admin.Target{}, auth.Use{})
			check(t, err)
			var listed []auth.JavaUser
			list := accessadmin.JavaAuth{Code: protocol.AuthListUser}
			check(t, accessadmin.ReadJavaAuth(ctx, a, admin.Target{}, list, func(_ admin.Broker, all []auth.JavaUser) { listed = all }))
			if len(listed) < 2 || !slices.ContainsFunc(users, func(u auth.User) bool { return u.Secret() == createShop.Secret }) {
				t.Errorf("the users are %v and %v", users, listed)
			}
			if network.has(createShop.Secret) || network.has(rootKeys.SecretKey) || !network.has("broker-a") {
				t.Error("want the routes to be readable on the network, and no secret key")
			}
		})
	}
}

func TestSecretKeysForAServerWithoutTLS(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSite(t, 1, strings.Fields("--set tls.server.mode=disabled"+withRoot)...)
		cfg := admin.Config{NameServers: s.NameServers(), Credentials: rootKeys}
		a, network := s.tappedAdmin(cfg, s.client.Dial)
		_, err := accessadmin.ChangeUser(t.Context(), a, admin.Target{}, createShop)
		if !errors.Is(err, confidential.ErrNoTLS) || network.has(createShop.Secret) {
			t.Errorf("the key was sent, or the error is %v", err)
		}
		cfg.PlainSecrets = true
		a, _ = s.tappedAdmin(cfg, s.client.Dial)
		_, err = accessadmin.ChangeUser(t.Context(), a, admin.Target{}, createShop)
		check(t, err)
	})
}

// browse sends a request such as "GET http /login" to the first server, and returns the response without its body.
func (s *site) browse(line, password string, headers ...string) *http.Response {
	s.t.Helper()
	words := strings.Fields(line)
	req, err := http.NewRequest(words[0], words[1]+"://"+testsite.Host(0)+":8080"+words[2], nil)
	check(s.t, err)
	if password != "" {
		req.SetBasicAuth("admin", password)
	}
	for pair := range slices.Chunk(headers, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	web := http.Transport{DisableKeepAlives: true, DialContext: s.client.DialContext, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	resp, err := web.RoundTrip(req)
	check(s.t, err)
	check(s.t, resp.Body.Close())
	return resp
}

// plainLogins returns the severity of that finding, or "".
func (s *keyedSite) plainLogins() findings.Severity {
	facts := findings.Gather(s.t.Context(), s.connectTo(s.Servers[0]), admin.Target{}, "", findings.Query{})
	for _, f := range findings.Of(findings.Judge(facts), findings.PlainLogins) {
		return f.Severity
	}
	return ""
}

func TestPasswordsWithoutTLS(t *testing.T) {
	const (
		served   = http.StatusOK
		wrong    = http.StatusUnauthorized
		redirect = http.StatusTemporaryRedirect
		refused  = http.StatusForbidden
	)
	type outcome struct {
		page, form, api, anonymous int
		before, after              findings.Severity
	}
	allowed, strict := outcome{served, wrong, served, wrong, "", ""}, outcome{redirect, refused, refused, redirect, "", ""}
	for name, row := range map[string]struct {
		first, then string // are the flags of the first start, and of a second one with the cluster key
		want        outcome
	}{
		"a new cluster":                   {first: "--join 10.7.0.1", want: strict},
		"a new cluster that allows them":  {first: "--join 10.7.0.1 --set tls.server.allowPlainLogins=true", want: allowed},
		"a server without a CA":           {want: allowed},
		"such a server that refuses them": {first: "--set tls.server.allowPlainLogins=false", want: strict},
		"a cluster that got its CA later": {
			first: "--join 10.7.0.1 --cluster-key-optional",
			then:  "--cluster-key-optional=false",
			want:  outcome{redirect, wrong, served, wrong, findings.Notice, findings.Warning},
		},
	} {
		virtual.Run(t, name, func(t *testing.T) {
			s := newKeyedSite(t)
			first := s.start("--console=true --groups 1 --auth " + row.first)
			time.Sleep(settleTime)
			password := testrun.FirstPassword(first.Disk, first.Output())
			if row.then != "" {
				first.Stop()
				s.StartOn(first.Machine, append(first.Args, row.then)...)
				time.Sleep(time.Minute)
			}
			got := outcome{before: s.plainLogins()}
			got.page = s.browse("GET http /login", "").StatusCode
			got.form = s.browse("POST http /login", "").StatusCode
			got.api = s.browse("GET http /api/v1/topics", password).StatusCode
			got.anonymous = s.browse("GET http /metrics", "").StatusCode
			got.after = s.plainLogins()
			if got != row.want {
				t.Errorf("got %+v, want %+v", got, row.want)
			}
			to := s.browse("GET http /topics?q=a", "", "X-Forwarded-Prefix", "/mq").Header.Get("Location")
			if row.want.page == redirect && to != "https://10.7.0.1:8080/mq/topics?q=a" {
				t.Errorf("a page leads to %q", to)
			}
			for what, resp := range map[string]*http.Response{
				"a probe":          s.browse("GET http /healthz", ""),
				"TLS":              s.browse("GET https /api/v1/topics", password),
				"a proxy with TLS": s.browse("GET http /api/v1/topics", password, "X-Forwarded-Proto", "https"),
			} {
				if resp.StatusCode != served {
					t.Errorf("%s gets the status %d", what, resp.StatusCode)
				}
			}
		})
	}
}

func TestPasswordOfAnOpenStartEndsWithAccessControl(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		server := s.start("--console=true")
		time.Sleep(settleTime)
		restart := func(flag string) (password string) {
			server.Stop()
			server = s.StartOn(server.Machine, append(slices.Clone(s.Servers[0].Args), flag)...)
			time.Sleep(settleTime)
			return testrun.FirstPassword(server.Disk, server.Output())
		}
		logged := testrun.FirstPassword(server.Disk, server.Output())
		private := restart("--auth=log")
		if again := restart("--auth"); again != "" || private == "" || s.Servers[1].Printed(private) {
			t.Fatalf("the starts with access control have announced %q and %q, want one password, in a file", private, again)
		}
		for password, want := range map[string]int{logged: http.StatusUnauthorized, private: http.StatusOK} {
			if got := s.browse("GET http /api/v1/users", password).StatusCode; got != want {
				t.Errorf("the password %s gets the status %d, want %d", password, got, want)
			}
		}
	})
}

func TestLoneNameServerLearnsTheUsers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		s.Start("nameserver", "--auth", "--cluster-key-file", s.keyFile)
		time.Sleep(settleTime)
		ask := func(keys signing.Credentials, req *remoting.Command) error {
			a, _ := s.tappedAdmin(admin.Config{NameServers: s.NameServers()[:1], Credentials: keys}, s.client.Dial)
			_, err := a.AskNameServer(t.Context(), req)
			return err
		}
		brokers, topics := request(protocol.GetBrokerClusterInfo, "", ""), request(protocol.GetAllTopicListFromNameServer, "", "")
		check(t, ask(signing.Credentials{}, brokers)) // Health checks of containers wait for this before they start brokers.

		broker := s.Start(strings.Fields("broker --set mappedFileSizeCommitLog=16777216 -n 10.7.0.1 --cluster-key-file " + s.keyFile + withRoot)...)
		time.Sleep(settleTime)
		_, err := accessadmin.ChangeUser(t.Context(), s.connectTo(s.Servers[0]), admin.Target{}, createShop)
		check(t, err)
		shop := signing.Credentials{AccessKey: createShop.Name, SecretKey: createShop.Secret}
		for range 2 {
			time.Sleep(time.Second)
			check(t, ask(rootKeys, topics))
			check(t, ask(shop, brokers))
			for what, err := range map[string]error{
				"a query without a key":       ask(signing.Credentials{}, topics),
				"a query with a wrong key":    ask(signing.Credentials{AccessKey: "root", SecretKey: "wrong"}, topics),
				"a query without the right":   ask(shop, topics),
				"a change by a broker's user": ask(rootKeys, request(protocol.DeleteTopicInNameServer, "topic=orders", "")),
			} {
				if !protocol.HasCode(err, protocol.NoPermission) {
					t.Errorf("%s: %v", what, err)
				}
			}
			broker.Stop() // Its users stay.
		}
	})
}

func TestFileOfApplyHasTheClusterKeyWithoutAccessControl(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		file := filepath.Join(t.TempDir(), "cluster.yaml")
		check(t, os.WriteFile(file, []byte("settings: {slaveTimeout: 4000}\n"), 0o600))
		server := s.start("--apply " + file)
		time.Sleep(settleTime)
		all, err := s.connectTo(server).BrokerSettings(t.Context(), admin.Target{})
		if err != nil || all[0].Values["slaveTimeout"] != "4000" {
			t.Errorf("the setting is not applied (%v):\n%s", err, server.Output())
		}
	})
}
