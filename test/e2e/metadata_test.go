// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// admin runs a command against a cluster, and returns what it has printed to both outputs.
func (c *cluster) admin(command string) string {
	c.t.Helper()
	r := run(c.t, "", append(strings.Fields(command), "-n", c.clients().nameServer)...)
	if r.code != 0 {
		c.t.Fatalf("goddard %s: exit code %d, %s%s", command, r.code, r.out, r.err)
	}
	return r.out + r.err
}

// awaitSharing waits until the name servers of some servers report shared metadata, and list a master of each group.
func (c *cluster) awaitSharing(servers []*server, groups ...string) {
	c.t.Helper()
	for _, s := range servers {
		w := dial(c.t, s.nameServer)
		testrun.Eventually(c.t, "the metadata is shared, and all groups have a master", func() bool {
			var info protocol.ClusterInfo
			resp := w.must(protocol.GetBrokerClusterInfo, nil, nil)
			w.decode(resp, &info)
			return resp.Fields.Text(protocol.SharedField) != "" &&
				!slices.ContainsFunc(groups, func(g string) bool { return info.BrokerAddrTable[g] == nil || info.BrokerAddrTable[g].Master() == "" })
		})
	}
}

// setting returns a setting of the first broker of a server.
func (s *server) setting(key string) string {
	w := dial(s.t, s.broker)
	defer w.close()
	_, rest, _ := strings.Cut("\n"+string(w.must(protocol.GetBrokerConfig, nil, nil).Body), "\n"+key+"=")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// A server that was stopped during a change, and a server with a new disk, start with the settings of the cluster.
func TestSettingsReachStoppedAndReplacedServers(t *testing.T) {
	virtual.Test(t, testSettingsReachStoppedAndReplacedServers)
}

func testSettingsReachStoppedAndReplacedServers(t *testing.T) {
	c := startCluster(t, 3)
	c.master()
	c.awaitSharing(c.servers, brokerName)
	away, replaced, own := c.servers[0], c.servers[1], c.servers[2]
	away.stop()
	c.awaitSharing(c.servers[1:], brokerName)
	if out := c.admin("config set fileReservedTime=720 --yes"); !strings.Contains(out, away.broker+") does not respond: the change is decided") {
		t.Errorf("config set printed %s", out)
	}
	c.admin("config set fileReservedTime=800 --yes --broker " + own.broker)
	c.admin("mqadmin updateKvConfig -s space -k key -v value")
	away.startReady()
	c.master()

	replaced.kill()
	if err := os.RemoveAll(replaced.data); err != nil {
		t.Fatal(err)
	}
	replaced.startReady()
	c.master()
	own.restart()
	for s, want := range map[*server]string{away: "720", replaced: "720", own: "800"} {
		testrun.Eventually(t, s.broker+" keeps messages for "+want+" hours", func() bool { return s.setting("fileReservedTime") == want })
		w := dial(t, s.nameServer)
		testrun.Eventually(t, s.nameServer+" has the key-value setting", func() bool {
			return w.call(protocol.GetKVConfig, protocol.GetKVConfigRequest{Namespace: "space", Key: "key"}, nil).Fields.Text("value") == "value"
		})
	}
	c.awaitSharing(c.servers, brokerName)
	if r := run(t, "settings: {fileReservedTime: 750}", "cluster", "apply", "-", "-n", away.nameServer, "--force"); r.code != 0 {
		t.Fatalf("cluster apply: %+v", r)
	}
	testrun.Eventually(t, "the file has changed the setting", func() bool { return replaced.setting("fileReservedTime") == "750" })
	if got := own.setting("fileReservedTime"); got != "800" {
		t.Errorf("the value of one broker is %s after cluster apply, want 800", got)
	}
}

// Changes are decided while the only broker of a group that runs lacks messages, so that the group has no master.
func TestChangesWhileAGroupHasNoMaster(t *testing.T) {
	virtual.Test(t, testChangesWhileAGroupHasNoMaster)
}

func testChangesWhileAGroupHasNoMaster(t *testing.T) {
	c := newCluster(t, 3, setup{groups: 1})
	first, master, slave := c.servers[0], c.servers[1], c.servers[2]
	for _, s := range c.servers[1:] {
		s.args = append(s.args, "--set", "brokerName=broker-z")
	}
	c.replicas = 1
	c.startAll()
	inSync := func(n int) {
		t.Helper()
		testrun.Eventually(t, fmt.Sprint(n, " brokers of broker-z are in sync"), func() bool {
			g, _ := c.groupState(first, "broker-z")
			if g.MasterAddr == slave.broker {
				master, slave = slave, master
			}
			return len(g.InSync) == n && g.MasterAddr != ""
		})
	}
	inSync(2)
	c.awaitSharing(c.servers, brokerName, "broker-z")
	c.admin("topic create gone again kept --queues 2")
	c.admin("group create readers")
	w := dial(t, master.broker)
	var last stored
	for _, topic := range []string{"gone", "again", "kept"} {
		last = w.send(outgoing{topic: topic, body: []byte("old")})
	}
	// A late deletion keeps the messages that were stored after the master's last contact with the controllers.
	testrun.Eventually(t, "the master knows that the messages are older than any deletion", func() bool {
		var markers struct{ Current, Stale struct{ Position int64 } }
		content, err := os.ReadFile(filepath.Join(master.data, "store", "config", "agreed.json"))
		return err == nil && json.Unmarshal(content, &markers) == nil && markers.Current.Position > last.physical && markers.Stale.Position == 0
	})
	w.commit("readers", "kept", 0, 1)
	slave.kill()
	inSync(1)
	master.kill()
	slave.startReady()
	testrun.Eventually(t, "the controllers have a leader, and the slave is registered", func() bool {
		_, ok := c.groupState(first, "broker-z")
		return ok && strings.Contains(run(t, "", "mqadmin", "clusterList", "-n", first.nameServer).out, slave.broker)
	})

	c.servers = []*server{first}
	for _, command := range []string{"topic delete gone again --yes", "topic create again fresh --queues 3", "topic update kept --queues 4", "group delete readers --yes"} {
		if out := c.admin(command); !strings.Contains(out, "broker-z has no master now: the change is decided") {
			t.Errorf("goddard %s printed %s", command, out)
		}
	}
	master.startReady()
	inSync(2)
	for _, s := range []*server{master, slave} {
		w := dial(t, s.broker)
		testrun.Eventually(t, s.broker+" has the changes", func() bool {
			queues := map[string]int32{}
			for name, cfg := range w.topics() {
				queues[name] = cfg.ReadQueueNums
			}
			return queues["gone"] == 0 && queues["again"] == 3 && queues["fresh"] == 3 && queues["kept"] == 4 && w.maxOffset("again", 0) == 0 &&
				w.call(protocol.GetSubscriptionGroupConfig, protocol.GroupHeader{Group: "readers"}, nil).Code == protocol.SubscriptionGroupNotExist
		})
		if n := w.maxOffset("kept", 0); n != 1 {
			t.Errorf("%s has %d messages of the topic that was kept, want 1", s.broker, n)
		}
		names := dial(t, s.nameServer)
		testrun.Eventually(t, s.nameServer+" has no route of the deleted topic", func() bool { code, _ := names.route("gone"); return code == protocol.TopicNotExist })
	}
}

// Masters create topics without controllers and report them later. New controllers import everything, with the differences between brokers.
func TestMastersReportAndControllersImport(t *testing.T) {
	virtual.Test(t, testMastersReportAndControllersImport)
}

func testMastersReportAndControllersImport(t *testing.T) {
	c := newCluster(t, 3, setup{groups: 2})
	c.startAll()
	c.awaitSharing(c.servers, brokerName, "broker-b")
	c.admin("topic create orders single --queues 2")
	c.admin("group create readers --retry-max 3")
	c.admin("topic update orders --queues 5 --broker broker-b")
	c.admin("topic delete single --broker broker-b --yes")
	c.admin("config set fileReservedTime=720")
	c.admin("topic create deleted")
	c.admin("topic delete deleted --yes")
	want := `settings:
  enableNamespaces: true
  fileReservedTime: 720
topics:
  - name: orders
    queues: 2
    brokers: [broker-a]
  - name: orders
    queues: 5
    brokers: [broker-b]
  - name: single
    queues: 2
    brokers: [broker-a]
groups:
  - name: readers
    retryMax: 3
`
	if got := c.admin("cluster export"); got != want {
		t.Fatalf("export:\n%s\nwant:\n%s", got, want)
	}
	testrun.Eventually(t, "all brokers are in sync", func() bool { _, n := c.masters(c.servers[0], brokerName, "broker-b"); return n == 6 })
	for _, s := range c.servers {
		s.stop()
	}
	// Only the stores of one server remain.
	for i, s := range c.servers {
		lost := []string{s.data}
		if i == 0 {
			lost = []string{filepath.Join(s.data, "controller"), filepath.Join(s.data, "metadata")}
		}
		for _, path := range lost {
			if err := os.RemoveAll(path); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.startAll()
	c.awaitSharing(c.servers, brokerName, "broker-b")
	var last runResult
	defer func() { t.Logf("the last export: %+v", last) }()
	exported := func() bool {
		last = run(t, "", "cluster", "export", "-n", c.servers[1].nameServer)
		return last.out == want
	}
	testrun.Eventually(t, "the definitions are imported", exported)
	testrun.Eventually(t, "an empty server has the setting", func() bool { return c.servers[2].setting("fileReservedTime") == "720" })

	// A new broker group gets consumer groups and settings, but no topics.
	c.servers[0].stop()
	c.servers[0].args = append(c.servers[0].args, "--groups", "3")
	c.servers[0].startReady()
	c.awaitSharing(c.servers, brokerName, "broker-b", "broker-c")
	testrun.Eventually(t, "the new group has the consumer group", exported)
}

// What was defined on a single server becomes the metadata of the cluster into which it grows.
func TestGrowingServerSharesItsDefinitions(t *testing.T) {
	virtual.Test(t, testGrowingServerSharesItsDefinitions)
}

func testGrowingServerSharesItsDefinitions(t *testing.T) {
	first := start(t, setup{command: "server"})
	c := &cluster{t: t, servers: []*server{first}}
	file := "settings:\n  fileReservedTime: 720\ntopics:\n  - name: orders\n    queues: 2\n    attributes:\n      reserve.time: 24\ngroups:\n  - name: readers\n    enable: false\n"
	testrun.Eventually(t, "the file is applied", func() bool { return run(t, file, "cluster", "apply", "-", "-n", first.nameServer).code == 0 })
	c.admin("mqadmin updateKvConfig -s space -k key -v value")
	second := start(t, setup{command: "server", join: []string{first.nameServer}})
	c.servers = append(c.servers, second)
	c.awaitSharing(c.servers, brokerName)
	testrun.Eventually(t, "the new server has the setting", func() bool { return second.setting("fileReservedTime") == "720" })
	file = strings.Replace(file, "settings:\n", "settings:\n  enableNamespaces: true\n", 1) // as in every new installation
	testrun.Eventually(t, "the export is the file", func() bool { return run(t, "", "cluster", "export", "-n", second.nameServer).out == file })
	w := dial(t, second.nameServer)
	testrun.Eventually(t, "the new server has the key-value setting", func() bool {
		return w.call(protocol.GetKVConfig, protocol.GetKVConfigRequest{Namespace: "space", Key: "key"}, nil).Fields.Text("value") == "value"
	})
}

// consoleOf sends a request to the API of the console of a server. The password is that which any server has printed.
func (c *cluster) consoleOf(s *server, method, path string) (status int, body string) {
	c.t.Helper()
	return c.sendToConsole(s, method, path, "{}")
}

// sendToConsole is consoleOf for a request with a body.
func (c *cluster) sendToConsole(s *server, method, path, input string) (status int, body string) {
	c.t.Helper()
	addrs := httpAddress.FindAllStringSubmatch(s.log.String(), -1) // of each start
	for _, printed := range append([]*server{s}, c.servers...) {
		password := printed.firstPassword()
		if password == "" {
			continue
		}
		req, _ := http.NewRequest(method, "http://"+addrs[len(addrs)-1][1]+"/api/v1"+path, strings.NewReader(input))
		req.SetBasicAuth("admin", password)
		req.Header.Set("Content-Type", "application/json")
		resp, err := httpClient(s.t).Do(req)
		if err != nil {
			c.t.Fatal(err)
		}
		text, _ := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		return resp.StatusCode, strings.Join(strings.Fields(string(text)), "")
	}
	return 0, ""
}

func TestResentDeadLettersAreKnownEverywhere(t *testing.T) {
	virtual.Test(t, testResentDeadLettersAreKnownEverywhere)
}

func testResentDeadLettersAreKnownEverywhere(t *testing.T) {
	c := startCluster(t, 3)
	master := c.master()
	c.awaitSharing(c.servers, brokerName)
	c.admin("topic create orders --queues 1")
	c.admin("group create billing")
	dead := func(n int) {
		w := dial(t, c.master().broker)
		for range n {
			w.send(outgoing{topic: "orders", body: []byte("order")})
		}
		for _, m := range w.readFrom("orders", 0, w.maxOffset("orders", 0)-int64(n)) {
			w.must(protocol.ConsumerSendMsgBack, &protocol.SendBackRequest{Offset: m.PhysicalOffset, Group: "billing", DelayLevel: -1, OriginTopic: "orders"}, nil)
		}
	}
	dead(25)
	shows := func(s *server, path, want string) {
		t.Helper()
		testrun.Eventually(t, "the console of "+s.broker+" shows "+want, func() bool { _, body := c.consoleOf(s, "GET", path); return strings.Contains(body, want) })
	}
	shows(master, "/dead-letters", `"notResent":25`)
	if status, body := c.consoleOf(master, "POST", "/dead-letters/billing/resend"); status/100 != 2 {
		t.Fatalf("resend: %d %s", status, body)
	}
	others := slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool { return s == master })
	shows(others[0], "/dead-letters/billing", `"resent":25`)
	master.killAndRestart()
	dead(2)
	c.awaitSharing(c.servers, brokerName)
	for _, s := range c.servers {
		shows(s, "/dead-letters", `"notResent":2,"resent":25}`)
	}
	for _, step := range []struct{ flags, want string }{
		{"", "2 dead letters resent"},
		{"", "0 dead letters resent"},
		{"--again --dry-run", "27 dead letters would be resent"},
	} {
		if out := c.admin("dlq resend billing --all --to-group " + step.flags); !strings.Contains("\n"+out, "\n"+step.want) {
			t.Errorf("dlq resend --all %s printed %s", step.flags, out)
		}
	}
	c.admin("topic delete %DLQ%billing --yes")
	dead(3)
	if out := c.admin("dlq resend billing --all --to-group"); !strings.Contains(out, "\n3 dead letters resent") {
		t.Errorf("new dead letters at the offsets of deleted ones: %s", out)
	}
}

// A file is one decision for all groups. The long variant has 10,000 topics and as many groups.
func TestApplyManyDefinitions(t *testing.T) { virtual.Test(t, testApplyManyDefinitions) }

func testApplyManyDefinitions(t *testing.T) {
	c := newCluster(t, 3, setup{groups: 3})
	c.startAll()
	c.awaitSharing(c.servers, brokerName, "broker-b", "broker-c")
	n := testrun.Size(200, 10_000)
	var topics, groups strings.Builder
	for i := range n {
		fmt.Fprintf(&topics, "  - name: topic-%05d\n    queues: 4\n", i)
		fmt.Fprintf(&groups, "  - name: group-%05d\n    retryMax: 5\n", i)
	}
	file := "settings:\n  enableNamespaces: true\ntopics:\n" + topics.String() + "groups:\n" + groups.String()
	apply := func(text string) runResult {
		return run(t, text, "cluster", "apply", "-", "-n", c.clients().nameServer)
	}
	bad := strings.Replace(file, "topic-00001\n", "topic-00001\n    attributes: {reserve.time: long}\n", 1)
	if r := apply(bad); r.code != 1 || !strings.Contains(r.err, "line 6: topic topic-00001: attribute reserve.time: value is not a whole number") || strings.Contains(c.admin("cluster export"), "name:") {
		t.Fatalf("a file that the brokers refuse: %+v", r)
	}
	for _, want := range []string{fmt.Sprintf("%d changes, 1 unchanged\n", 2*n), fmt.Sprintf("0 changes, %d unchanged\n", 2*n+1)} {
		if r := apply(file); r.code != 0 || !strings.HasSuffix(r.out, want) {
			t.Fatalf("exit code %d, %s%s; want %s", r.code, tail(r.out, 200), r.err, want)
		}
	}
	if got := c.admin("cluster export"); got != file {
		t.Errorf("the export differs from the file: %s", tail(got, 300))
	}
	if _, route := dial(t, c.servers[0].nameServer).route(fmt.Sprintf("topic-%05d", n-1)); len(route.QueueDatas) != 3 {
		t.Errorf("the last topic is on %d groups, want 3", len(route.QueueDatas))
	}
}
