// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"crypto/tls"
	"crypto/x509"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// The test is not parallel, because commands read their keys from the environment.
func TestMasterChecksTheClient(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	t.Setenv("GODDARD_ACCESS_KEY", "root")
	t.Setenv("GODDARD_SECRET_KEY", secret)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // for the timers of the servers
		key, ca := filepath.Join(t.TempDir(), "key"), testcert.Authority(t)
		check(t, os.WriteFile(key, []byte(secret), 0o600))
		own, shop := ca.Server(t, "mq"), ca.Client(t, "shop")
		flags := []string{"--listener", outside, "--auth", "--cluster-key-file", key}
		for _, setting := range []string{
			`initAuthenticationUser={"username":"root","password":"` + secret + `"}`, "tls.server.certPath=" + own.CertFile, "tls.server.keyPath=" + own.KeyFile,
			"tls.server.need.client.auth=optional", "tls.server.authClient=true", "tls.server.trustCertPath=" + ca.CertFile, "tls.server.userFrom=commonName",
		} {
			flags = append(flags, "--set", setting)
		}
		s := startSite(t, 3, flags...)
		s.run("topic create orders")
		s.run("user create shop")
		s.run("acl grant shop --produce orders --from " + clientHost)
		s.run("acl grant shop --consume orders --group billing --from 10.7.0.0/16")
		s.run("quota set --user shop --connections 1")
		time.Sleep(time.Second)
		master := s.relayFor("broker-a")
		cert, err := tls.LoadX509KeyPair(shop.CertFile, shop.KeyFile)
		check(t, err)
		config := &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
		config.RootCAs.AddCert(ca.Cert)

		for _, behind := range []*server{s.behind.Load(), master} {
			s.behind.Store(behind)
			nobody, root, certified := s.connect(balancer), s.connect(balancer), s.connectTLS(balancer, config)
			root.keys = signing.Credentials{AccessKey: "root", SecretKey: secret}
			claiming := send("broker-a", "x")
			router.Caller{HasKey: true, User: "root"}.CarryIn(claiming)
			nobody.want(protocol.NoPermission, claiming)
			nobody.want(protocol.NoPermission, heartbeat("nobody"))
			certified.want(ok, send("broker-a", "x"))
			certified.want(protocol.NoPermission, pull("broker-a", 0))
			s.connectTLS(balancer, config).want(protocol.SystemBusy, send("broker-a", "x"), "connections")
			root.want(ok, request(protocol.SendMessageV2, "a= b=orders c= d=1 e=0 f=0 g=1 h=0 n=broker-a", "signed with empty fields"))
			root.want(ok, pull("broker-a", 0), string(netip.MustParseAddr(clientHost).AsSlice())) // the born host
			root.want(protocol.NoPermission, request(protocol.GetState, "bname=broker-a", ""), "between servers")
			root.want(protocol.NoPermission, request(protocol.BeginBackup, "bname=broker-a", ""), "key of this cluster")
			check(t, certified.Close())
			time.Sleep(5 * time.Second)
		}
		s.run("audit --refused --user shop", clientHost)
		s.run("user list", "from "+clientHost)
		if out, ok := s.try(s.election("broker-a")); ok || !strings.Contains(out, "key of this cluster") {
			t.Errorf("an election without the key: %s", out)
		}
		t.Setenv("GODDARD_CLUSTER_KEY_FILE", key)
		s.run(s.election("broker-a"))
		s.run("listener set outside mq.example.com:1")
		if out := s.run("audit", "10.7.0.1:9876", "10.7.0.2:9876", "10.7.0.3:9876"); strings.Contains(out, balancer) {
			t.Error(out)
		}
	})
}

func TestOpenServerStaysProtected(t *testing.T) { virtual.Test(t, testOpenServerStaysProtected) }

func testOpenServerStaysProtected(t *testing.T) {
	s := startSite(t, 1)
	s.behind.Store(s.Start("broker", "-n", "10.7.0.1:9876", "--listener", outside, "--auth", "--set", "brokerName=guarded",
		"--set", "mappedFileSizeCommitLog=16777216", "--set", `initAuthenticationUser={"username":"root","password":"0123456789abcdef"}`))
	time.Sleep(5 * time.Second)
	w := s.connect(balancer)
	w.route("broker-a")
	w.want(protocol.NoPermission, send("broker-a", "x"), "--auth")
	w.want(protocol.NoPermission, request(protocol.DeleteTopicInNameServer, "topic=broker-a", ""), "--auth")
	w.keys = signing.Credentials{AccessKey: "root", SecretKey: "0123456789abcdef"}
	w.want(ok, send("broker-a", "x"))
}
