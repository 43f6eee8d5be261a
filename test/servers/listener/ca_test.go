// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package listener_test

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const plainServer = "server --console=false --set mappedFileSizeCommitLog=16777216 "

// keyedSite is a site whose servers have a cluster key.
type keyedSite struct {
	*site
	keyFile string
}

func newKeyedSite(t *testing.T) *keyedSite {
	s := &keyedSite{newSite(t), filepath.Join(t.TempDir(), "key")}
	check(t, os.WriteFile(s.keyFile, []byte(rand.Text()+rand.Text()), 0o600))
	return s
}

// start starts a server with further flags. It finds its data again after a restart.
func (s *keyedSite) start(flags string) *server {
	return s.Start(slices.Concat(strings.Fields(plainServer+flags), []string{"--cluster-key-file", s.keyFile, "--data", s.t.TempDir()})...)
}

// cluster starts the first n servers of the site as a cluster, and waits until it has formed.
func (s *keyedSite) cluster(n int, flags string) []*server {
	var hosts []string
	for i := range n {
		hosts = append(hosts, testsite.Host(i))
	}
	for range n {
		s.start(flags + " --join " + strings.Join(hosts, ","))
	}
	s.AwaitFormed(testsite.Members{NameServers: s.NameServers(), KeyFile: s.keyFile})
	return slices.Clone(s.Servers)
}

// connectTo returns a connection with the cluster key to the name server of a server.
func (s *keyedSite) connectTo(server *server) *admin.Conn {
	key, err := clusterkey.Open(clusterkey.Config{File: s.keyFile, Dialer: s.client})
	check(s.t, err)
	a, err := admin.New(admin.Config{NameServers: []string{server.Host}, Dial: key.Dial})
	check(s.t, err)
	s.t.Cleanup(func() { _ = a.Close() })
	return a
}

func (s *keyedSite) caAt(server *server) *protocol.CAStatus {
	s.t.Helper()
	status, err := clusteradmin.ReadCA(s.t.Context(), s.connectTo(server))
	check(s.t, err)
	return status
}

// handshake returns the error of a client that trusts only some CAs, and expects a name. "" is the host of addr.
func (s *keyedSite) handshake(trusted *protocol.CAStatus, addr, name string) error {
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: name}
	config.RootCAs.AppendCertsFromPEM([]byte(trusted.PEM()))
	conn, err := tlsconfig.DialerOver(s.client.Dial, config)(s.t.Context(), addr)
	if err == nil {
		_ = conn.Close()
	}
	return err
}

func (s *keyedSite) wantTrusted(when string, trusted *protocol.CAStatus, servers []*server, ports ...int) {
	s.t.Helper()
	for _, server := range servers {
		for _, port := range ports {
			if err := s.handshake(trusted, fmt.Sprint(server.Host, ":", port), ""); err != nil {
				s.t.Errorf("%s, %s:%d: %v", when, server.Host, port, err)
			}
		}
	}
}

func TestOneCAVouchesForAllServers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		const flags = "--auth --groups 1 --set tls.server.mode=enforcing --kafka-listen :9092 " +
			"--set tls.server.extraNames=mq.example --listener " + outside
		servers := s.cluster(3, flags)
		time.Sleep(settleTime)
		ca := s.caAt(servers[0])
		s.wantTrusted("at first", ca, servers, 9876, 10911, 10909, 8080, 8081, 9092, 9880)
		for _, name := range []string{"10.8.0.1", "mq.example", "localhost"} {
			check(t, s.handshake(ca, servers[1].Host+":9880", name))
		}
		if servers[0].Printed("cannot verify") {
			t.Error("a server warns of its certificate")
		}

		fourth := s.start(flags + " --join " + servers[0].Host)
		time.Sleep(settleTime)
		s.wantTrusted("after a join", ca, []*server{fourth}, 9876, 8080)

		for _, server := range s.Servers {
			server.Kill()
			server.Stop()
		}
		alone := s.StartOn(servers[2].Machine, servers[2].Args...)
		time.Sleep(time.Second)
		s.wantTrusted("without a majority", ca, []*server{alone}, 9876, 8080)
	})
}

func TestServerThatGrowsGetsACA(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		first := s.start("")
		time.Sleep(settleTime)
		if status := s.caAt(first); len(status.Authorities) > 0 || !strings.Contains(status.Missing, "--join") {
			t.Errorf("a single server has %+v", status)
		}
		s.start("--join " + first.Host)
		time.Sleep(2 * time.Minute)
		s.wantTrusted("after a join", s.caAt(first), s.Servers, 9876, 10911)
	})
}

// RocketMQ must be able to take the data back until then.
func TestCAWaitsForTheEndOfAnUpgrade(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		old := s.start("")
		time.Sleep(settleTime)
		old.Stop()
		store := filepath.Join(old.Args[len(old.Args)-1], "store")
		check(t, statefile.Write(old.Disk, filepath.Join(store, "config", "upgrade.json"), []byte(`{"finishedFormat":4}`)))
		check(t, old.Disk.Remove(filepath.Join(store, "inventory")))
		s.Servers = []*server{s.StartOn(old.Machine, old.Args...)}
		time.Sleep(settleTime)
		s.start("--join " + old.Host)
		time.Sleep(2 * time.Minute)
		if status := s.caAt(old); len(status.Authorities) > 0 || !strings.Contains(status.Missing, "upgrade finish") {
			t.Errorf("during the upgrade, the cluster has %+v", status)
		}

		a := s.connectTo(old)
		masters, _, err := clusteradmin.CheckUpgrade(t.Context(), a, admin.Target{})
		check(t, err)
		_, err = clusteradmin.FinishUpgrade(t.Context(), a, masters)
		check(t, err)
		time.Sleep(time.Second)
		s.wantTrusted("after the upgrade", s.caAt(old), s.Servers, 9876, 10911)
	})
}

// Anybody can join such a cluster, and would get the private key.
func TestClusterWithAnOptionalKeyHasNoCA(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		servers := s.cluster(2, "--groups 1 --cluster-key-optional")
		time.Sleep(settleTime)
		if status := s.caAt(servers[0]); len(status.Authorities) > 0 || !strings.Contains(status.Missing, "optional") {
			t.Errorf("the cluster has %+v", status)
		}
	})
}

func TestMirrorServesTheClientsOfItsSource(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		source := s.cluster(1, "--groups 1")[0]
		mirror := s.start("--mirror " + source.Host + " --mirror-key-file " + s.keyFile)
		time.Sleep(time.Minute)
		begin := protocol.ChangeCAHeader{Action: protocol.BeginCA}
		if _, err := clusteradmin.ChangeCA(t.Context(), s.connectTo(mirror), begin); !admin.IsCode(err, protocol.IllegalOperation) {
			t.Errorf("a replacement at the mirror: %v", err)
		}
		both, err := clusteradmin.ChangeCA(t.Context(), s.connectTo(source), begin)
		check(t, err)
		finish := protocol.ChangeCAHeader{Action: protocol.FinishCA, Next: both.Authorities[1].ID}
		ca, err := clusteradmin.ChangeCA(t.Context(), s.connectTo(source), finish)
		check(t, err)
		time.Sleep(10 * time.Second)

		source.Kill()
		source.Stop()
		// The commands of this test have no key, so the mirror must accept them without it.
		mirror.Stop()
		mirror.Kill()
		mirror = s.StartOn(mirror.Machine, append(mirror.Args, "--cluster-key-optional")...)
		time.Sleep(time.Minute)
		var out strings.Builder
		args := []string{"mirror", "promote", "--force", "--yes", "-n", mirror.Host}
		if code := cli.Run(cli.WithEnv(t.Context(), s.Env(s.client)), args, strings.NewReader(""), &out, &out); code != 0 {
			t.Fatal(out.String())
		}
		time.Sleep(time.Minute)
		s.wantTrusted("after the promotion", ca, []*server{mirror}, 9876, 10911)
	})
}

// The certificate names only three servers. It wins over the cluster's CA.
func TestCertificateThatDoesNotNameItsServer(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newKeyedSite(t)
		authority, template := testcert.Authority(t), new(x509.Certificate)
		for i := range 3 {
			template.IPAddresses = append(template.IPAddresses, net.ParseIP(testsite.Host(i)))
		}
		pair := authority.Sign(t, template)
		own := "--set tls.server.certPath=" + pair.CertFile + " --set tls.server.keyPath=" + pair.KeyFile
		servers := s.cluster(4, "--groups 1 --replicas 0 "+own)
		time.Sleep(settleTime)
		if !s.caAt(servers[0]).OwnCertificate {
			t.Error("the server does not report its own certificate")
		}

		config, err := tlsconfig.Client{CAFile: authority.CertFile}.Config()
		check(t, err)
		dial := tlsconfig.DialerOver(s.client.Dial, config)
		a, err := admin.New(admin.Config{NameServers: s.NameServers()[:3], Patience: findings.Patience, Dial: dial})
		check(t, err)
		defer func() { _ = a.Close() }()
		for severity, conn := range map[findings.Severity]*admin.Conn{findings.Warning: a, findings.Notice: s.connectTo(servers[0])} {
			list := findings.Judge(findings.Gather(t.Context(), conn, admin.Target{}, "", findings.Query{}))
			says := func(f findings.Finding) bool {
				return f.Kind == findings.BadCertificate && f.Severity == severity && strings.Contains(f.Cause, "does not name 10.7.0.4")
			}
			if !slices.ContainsFunc(list, says) || len(findings.Of(list, findings.ServerDown)) > 0 {
				t.Errorf("want a %s about the certificate, and no server that is down: %+v", severity, list)
			}
		}
	})
}

func TestReplicasOfANewCluster(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		servers int
		flags   string
		want    int32
	}{{3, "", 0}, {4, "", 3}, {4, "--replicas 0", 0}, {4, "--replicas 2", 2}} {
		virtual.Run(t, fmt.Sprint(row.servers, " servers ", row.flags), func(t *testing.T) {
			s := newKeyedSite(t)
			servers := s.cluster(row.servers, "--groups 1 "+row.flags)
			p, err := clusteradmin.Placement(t.Context(), s.connectTo(servers[0]))
			if err != nil || p.Replicas != row.want {
				t.Errorf("the placement is %+v (%v), want %d replicas", p, err, row.want)
			}
		})
	}
}
