// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// The commands show the replicas of a cluster with controllers, and make another one the master.
func TestControllerCommands(t *testing.T) { virtual.Test(t, testControllerCommands) }

func testControllerCommands(t *testing.T) {
	c := startCluster(t, 3)
	master := c.master()
	servers := master.nameServer
	g, _ := c.state(master)
	next := g.InSync[0]
	if next.BrokerAddr == master.broker {
		next = g.InSync[1]
	}
	for _, test := range []struct{ args, out string }{
		{"mqadmin getControllerMetaData", `^\n#ControllerGroup\t\S+\n#ControllerLeaderId\t\S+\n#ControllerLeaderAddress\t\S+\n(#Peer:\t\S+:127.0.0.1:\d+\n){3}$`},
		{"mqadmin getSyncStateSet -a " + servers + " -b " + brokerName, `(?s)#MasterAddr\t` + master.broker + `\n.*#SyncStateSetNums\t3\n(\nInSyncReplica:\tReplicaIdentity{brokerName='` + brokerName +
			`', brokerId=\d, brokerAddress='\S+', alive=true}\n){3}$`},
		{"mqadmin getBrokerEpoch -b " + brokerName, `(?s)(#brokerAddr\t\S+\n#brokerId\t\d\n#Epoch: EpochEntry{epoch=1, startOffset=0, endOffset=\d+}.*){3}`},
		{"cluster describe -o json", `(?s)(.*"inSync":true.*\n){3}$`},
		{"mqadmin electMaster -c DefaultCluster -bn " + brokerName + " -b " + strconv.FormatInt(next.BrokerID, 10), `#BrokerMasterAddr\t` + next.BrokerAddr + `\n#MasterEpoch\t2\n`},
	} {
		if out := mustRun(t, "", append(strings.Fields(test.args), "-n", servers)...); !regexp.MustCompile(test.out).MatchString(out) {
			t.Errorf("goddard %s: printed\n%s\nwant %s", test.args, out, test.out)
		}
	}
	if now := c.master(); now.broker != next.BrokerAddr {
		t.Errorf("the master is %s, want %s", now.broker, next.BrokerAddr)
	}
	living := "mqadmin cleanBrokerMetadata -c DefaultCluster -bn " + brokerName + " -b " + strconv.FormatInt(next.BrokerID, 10) + " -n " + servers
	if r := run(t, "", strings.Fields(living)...); r.code != 1 || !strings.Contains(r.err, "CODE: 2009") {
		t.Errorf("a replica that runs was removed: exit code %d, %q", r.code, r.err)
	}
}

// A stopped server is removed from its cluster with its broker, but not by --dry-run. After that, the console does not miss the broker.
func TestClusterRemove(t *testing.T) { virtual.Test(t, testClusterRemove) }

func testClusterRemove(t *testing.T) {
	c := startCluster(t, 3)
	c.master()
	gone, rest := c.servers[2], c.servers[0].nameServer+";"+c.servers[1].nameServer
	// The console looks every few seconds. It does not miss a broker that it has not seen, or that a new one of the group seems to replace.
	testrun.Eventually(t, "the console shows all brokers", func() bool {
		shown := c.servers[0].console("/brokers")
		return !slices.ContainsFunc(c.servers, func(s *server) bool { return !strings.Contains(shown, s.broker) })
	})
	gone.stop()
	describe := func() string { return run(t, "", "cluster", "describe", "-n", rest).out }
	testrun.Eventually(t, "--dry-run names the stopped broker", func() bool {
		r := run(t, "", "cluster", "remove", gone.nameServer, "--dry-run", "-n", rest)
		return r.code == 0 && strings.Contains(r.out, "would be removed with the brokers "+brokerName)
	})
	testrun.Eventually(t, "the stopped broker is shown", func() bool {
		return regexp.MustCompile(regexp.QuoteMeta(gone.broker) + ` +does not respond`).MatchString(describe())
	})
	missed := func() bool {
		overview := c.servers[0].console("/overview")
		return strings.Contains(overview, "Servers that are down") || strings.Contains(overview, gone.broker)
	}
	testrun.Eventually(t, "the console misses the server and its broker", func() bool {
		overview := c.servers[0].console("/overview")
		return strings.Contains(overview, "Servers that are down: 1 of 3 ("+gone.nameServer+")") && strings.Contains(overview, gone.broker+`","responds":false`)
	})
	if text := describe(); !strings.Contains(text, gone.nameServer) {
		t.Errorf("--dry-run has removed the server: %s", text)
	}
	if r := run(t, "", "config", "set", "fileReservedTime=48", "-n", rest); r.code != 0 || strings.Count(r.out, "fileReservedTime=48, was 72") != 2 ||
		!strings.Contains(r.err, gone.broker+") does not respond: the change is decided, and it gets the change when it runs") {
		t.Errorf("change a setting while a broker is stopped: exit code %d, %s%s", r.code, r.out, r.err)
	}
	testrun.Eventually(t, "the server is removed", func() bool { return run(t, "", "cluster", "remove", gone.nameServer, "-n", rest).code == 0 })
	testrun.Eventually(t, "the console does not miss the broker any longer", func() bool { return !missed() })
	if set := mustRun(t, "", "mqadmin", "getSyncStateSet", "-a", rest, "-b", brokerName); strings.Contains(set, gone.broker) {
		t.Errorf("the broker was not removed: %s", set)
	}
	if text := describe(); !strings.Contains(text, "Controllers:  ") || strings.Contains(strings.SplitN(text, "Controllers:", 2)[1], gone.nameServer) {
		t.Errorf("the server is still there: %s", text)
	}
	if r := run(t, "", gone.args[1:]...); r.code != 1 || !strings.Contains(r.err, "\ngoddard: controller: this server was removed from the cluster") {
		t.Errorf("start the removed server: exit code %d, %s", r.code, r.err)
	}
}

// firstPassword returns the password of the console that the first start has generated, or "".
func (s *server) firstPassword() string { return testrun.FirstPassword(vfs.OS, s.log.String()) }

// console returns the response of the console of a server to a request of its API.
func (s *server) console(path string) string {
	s.t.Helper()
	addr, password := httpAddress.FindStringSubmatch(s.log.String()), s.firstPassword()
	if addr == nil || password == "" {
		s.t.Fatal("the server did not print the address and the password of its console")
	}
	req, _ := http.NewRequest("GET", "http://"+addr[1]+"/api/v1"+path, nil)
	req.SetBasicAuth("admin", password)
	resp, err := httpClient(s.t).Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		s.t.Fatalf("GET %s: %s %s, %v", path, resp.Status, text, err)
	}
	return string(text)
}
