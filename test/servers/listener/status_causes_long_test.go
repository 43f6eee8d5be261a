// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// These are the commands that take their exit codes from the findings, besides 'goddard status'.
const (
	describe  = "cluster describe"
	checkAll  = "group check"
	checkOne  = "group check billing"
	checkBoth = checkAll + "," + checkOne
	allThree  = describe + "," + checkBoth
)

// cause is a way to get a finding.
type cause struct {
	kind      findings.Kind
	severity  findings.Severity
	situation string
	failing   string // has the commands that must exit with 1, separated by commas
	arrange   func(*outage)
}

// causes has at least one element for each kind. Those that call a method named report... only change what a server responds.
var causes = []cause{
	{findings.NotChecked, findings.Notice, "the check of groups is off", checkBoth, func(o *outage) {
		o.single("consumerGroupCheckInterval=0")
	}},
	{findings.NoMajority, findings.Error, "the master and another server stop", allThree, func(o *outage) {
		o.cluster()
		if o.masterOf("broker-a") == o.Servers[0] {
			o.run(o.election("broker-a"))
		}
		o.crash(o.Servers[1], o.Servers[2])
	}},
	{findings.NoLeader, findings.Error, "the controllers report no leader", describe, func(o *outage) {
		o.cluster()
		report(o, protocol.ControllerGetClusterState, func(_ string, s *protocol.ClusterState) { s.Leader = "" })
	}},
	{findings.NoMaster, findings.Error, "a master with a fixed role stops", allThree, func(o *outage) {
		master, _ := o.fixedRoles()
		master.Stop()
	}},
	{findings.NoMaster, findings.Error, "both brokers with fixed roles stop", checkBoth, func(o *outage) {
		master, slave := o.fixedRoles()
		slave.Stop()
		master.Stop()
	}},
	{findings.ServerDown, findings.Warning, "one of three servers stops", "", func(o *outage) {
		o.cluster()
		o.crash(o.Servers[2])
	}},
	{findings.ServerDown, findings.Warning, "the slave of a SYNC_MASTER stops", "", func(o *outage) {
		_, slave := o.fixedRoles()
		slave.Stop()
	}},
	{findings.ServerDown, findings.Warning, "one of two name servers stops", "", func(o *outage) {
		o.nameServers += ";" + testsite.Host(1) + ":9876"
		o.single("namesrvAddr=" + o.nameServers)
		other := o.Start("nameserver")
		time.Sleep(time.Minute)
		other.Stop()
	}},
	{findings.Unregistered, findings.Warning, "a broker does not know one of two name servers", "", func(o *outage) {
		both := o.nameServers + ";" + testsite.Host(1) + ":9876"
		o.single("namesrvAddr=" + both)
		o.Start("nameserver")
		o.broker("brokerName=broker-b")
		o.nameServers = both
	}},
	{"mixed_namespaces", findings.Warning, "two namespaces use an old topic", "", func(o *outage) {
		o.single("enableNamespaces=true") // The topic is not bound to a namespace.
		o.run("config set enableNamespaces=false --force")
		for _, name := range []string{"prod", "test"} {
			o.connect(balancer).want(ok, request(protocol.SendMessageV2, "a=shop b=orders c=TBW102 d=1 e=0 f=0 g=1 h=0 nsd=true ns="+name, "m"))
		}
	}},
	{"namespace_full", findings.Error, "a namespace has reached its limit", "", func(o *outage) {
		o.single()
		o.run("topic create media%clips -q 1")
		o.run("produce media%clips m")
		o.run("namespace limit media --stored-bytes 10")
	}},
	{"unasked_transactions", findings.Warning, "the producer of a transaction has crashed", "", func(o *outage) {
		o.single()
		o.connect(balancer).want(ok, undecidedSend())
	}},
	{findings.ServerImpaired, findings.Warning, "a disk is slow", "", func(o *outage) {
		o.cluster()
		o.Servers[2].Disk.Delay(func(op faultfs.Op) time.Duration {
			if op.Syncs() {
				return 200 * time.Millisecond
			}
			return 0
		})
		o.every(time.Second, func() { o.try("produce orders m") })
	}},
	{findings.NameClash, findings.Warning, "another cluster has the name of a broker", "", func(o *outage) {
		o.single()
		o.broker("brokerName=broker-a", "brokerClusterName=other")
	}},
	{findings.ReplicaBehind, findings.Warning, "a master reports a slave that is behind", "", func(o *outage) {
		o.fixedRoles()
		report(o, protocol.GetBrokerHAStatus, func(_ string, s *protocol.HAStatus) {
			for i := range s.Connections {
				s.Connections[i].InSync = false
			}
		})
	}},
	{findings.NotCopying, findings.Warning, "a slave has log files of another size", "", func(o *outage) {
		o.fixedRoles()
		o.broker("brokerName=broker-b", "brokerRole=SLAVE", "brokerId=2", "mappedFileSizeCommitLog=33554432")
	}},
	{findings.LinkBroken, findings.Warning, "the controllers report a broken link", "", func(o *outage) {
		o.cluster()
		link := protocol.BrokenLink{From: o.NameServers()[1], To: o.NameServers()[2]}
		report(o, protocol.ControllerGetClusterState, func(_ string, s *protocol.ClusterState) {
			s.BrokenLinks = []protocol.BrokenLink{link}
		})
	}},
	{"lossy_failover", findings.Notice, "one copy of three is enough", "", func(o *outage) {
		o.cluster("allAckInSyncStateSet=false", "inSyncReplicas=1")
	}},
	{"incomplete_segments", findings.Warning, "a broker reports incomplete queues", "", func(o *outage) {
		o.single()
		o.reportOwn("incomplete_segments", findings.Warning, protocol.AboutBroker)
	}},
	{findings.MessagesLost, findings.Error, "a broker reports lost messages", "", func(o *outage) {
		o.single()
		o.reportState(protocol.LostKey, fmt.Sprintf(`[{"topic":"orders","group":"billing","cause":"damage","messages":7,"first":%d}]`, time.Now().UnixMilli()))
	}},
	{findings.SendsRefused, findings.Error, "the disk is full", describe, func(o *outage) {
		o.single()
		o.Servers[0].Disk.Fill(100<<30, 95)
	}},
	{findings.SendsFailed, findings.Notice, "the disk was full", "", func(o *outage) {
		o.single()
		o.Servers[0].Disk.Fill(100<<30, 95)
		time.Sleep(30 * time.Second)
		o.fail("produce orders m", "disk")
		o.Servers[0].Disk.Fill(100<<30, 5)
	}},
	{findings.TopicRefused, findings.Error, "a broker of 1.5.0 reports a refused topic", describe, func(o *outage) {
		o.single()
		o.reportState(protocol.RefusedTopicsKey, "orders")
	}},
	{findings.DiskFull, findings.Warning, "the disk is nearly full", "", func(o *outage) {
		o.single()
		o.Servers[0].Disk.Fill(100<<30, 80)
	}},
	{findings.DiskFull, findings.Notice, "a broker reports a disk that is full of consumed messages", "", func(o *outage) {
		o.single()
		o.reportState("commitLogDiskRatio", "0.86")
	}},
	{findings.DiskTooSmall, findings.Warning, "the disk is smaller than a log file", "", func(o *outage) {
		o.single("mappedFileSizeCommitLog=1073741824")
		o.Servers[0].Disk.Fill(1<<30, 20)
	}},
	{"space_not_freed", findings.Error, "a broker reports that its disk keeps deleted files", "", func(o *outage) {
		o.single()
		o.reportOwn("space_not_freed", findings.Error, protocol.AboutDisk)
	}},
	{"few_inodes", findings.Warning, "a broker reports that it has no free inodes", "", func(o *outage) {
		o.single()
		o.reportOwn("few_inodes", findings.Warning, protocol.AboutDisk)
	}},
	{"limit_not_applied", findings.Warning, "a server starts with a limit that is too low", "", func(o *outage) {
		old := o.Start(withSettings("server --set brokerName=broker-a --listener "+outside+" --data "+o.t.TempDir(), nil)...)
		o.define()
		o.run("produce orders m")
		old.Stop()
		o.Servers = nil // The new process becomes the first server.
		next := o.StartOn(old.Machine, append(old.Args, "--set", "fileReservedTime=0")...)
		o.behind.Store(next)
		_, err := next.Write([]byte(old.Output())) // Only the first process has printed the console's password.
		check(o.t, err)
	}},
	{findings.Unconfirmed, findings.Warning, "a broker with a tiered store reports a new address", "", func(o *outage) {
		o.single("tieredStoreURL=s3://bucket/tier")
		o.reportState(protocol.UnconfirmedKey, "1")
	}},
	{findings.TierLate, findings.Warning, "the tiered store fails", "", func(o *outage) {
		o.single("tieredStoreURL=s3://bucket/tier", "tieredUploadDelay=1000")
		o.run("topic create archive -q 1 -a tiered.local.time=2h")
		o.Objects.SetFailing(1)
		o.run("produce archive m")
	}},
	{findings.BackupLate, findings.Warning, "the store of backups fails", "", func(o *outage) {
		o.Objects.SetFailing(1)
		o.single("backupURL=s3://bucket/backups", "backupInterval=1m")
	}},
	{findings.BackupFailed, findings.Warning, "the store of backups fails after a success", "", func(o *outage) {
		o.single("backupURL=s3://bucket/backups", "backupInterval=5m")
		o.Objects.SetFailing(1)
	}},
	{findings.SendsClosed, findings.Error, "all brokers are closed for sends", "", func(o *outage) {
		o.single()
		o.run("config set brokerPermission=4 --force")
	}},
	{findings.SendsClosed, findings.Notice, "a topic is read-only", "", func(o *outage) {
		o.single()
		o.run("topic create archive -q 1 --perm r")
	}},
	{findings.MirrorStopped, findings.Error, "a mirror reports that it has stopped", "", func(o *outage) {
		o.single()
		o.reportMirror(protocol.MirrorGroup{State: protocol.MirrorStopped})
	}},
	{findings.MirrorConflict, findings.Error, "a mirror reports a conflict", "", func(o *outage) {
		o.single()
		o.reportMirror(protocol.MirrorGroup{State: protocol.MirrorPromoted, Conflict: "both accept messages"})
	}},
	{findings.MirrorBehind, findings.Warning, "the source of a mirror stops", "", func(o *outage) {
		source := o.StartOn(o.NewMachine("10.7.0.9"), strings.Fields("server --console=false --set brokerName=broker-a "+smallLog)...)
		o.Servers = nil // The mirror becomes the first server.
		time.Sleep(settleTime)
		o.nameServers = source.Host + ":9876"
		o.command(o.t.Context(), "group create billing")
		o.nameServers = testsite.Host(0) + ":9876"
		o.Start(strings.Fields("server --mirror 10.7.0.9 " + smallLog)...)
		time.Sleep(time.Minute)
		source.Stop()
	}},
	{findings.Certificate, findings.Warning, "a certificate expires tomorrow", "", func(o *outage) {
		o.single(o.certificate(24 * time.Hour)...)
	}},
	{findings.BadCertificate, findings.Notice, "a certificate names another server", "", func(o *outage) {
		pair := testcert.Authority(o.t).Server(o.t, "other")
		o.single("tls.server.certPath="+pair.CertFile, "tls.server.keyPath="+pair.KeyFile)
	}},
	{findings.Certificate, findings.Notice, "a certificate expires next week", "", func(o *outage) {
		o.single(o.certificate(7 * 24 * time.Hour)...)
	}},
	{findings.Unprotected, findings.Warning, "only one broker reports access control", "", func(o *outage) {
		o.fixedRoles()
		report(o, protocol.GetBrokerRuntimeInfo, func(host string, info *protocol.RuntimeInfo) {
			if host == testsite.Host(1) {
				info.Table[protocol.AccessControlKey] = protocol.AccessOn
			}
		})
	}},
	{findings.OpenToNetwork, findings.Notice, "a server has --auth=off", "", func(o *outage) {
		o.showsOpen.Store(true)
		o.single()
	}},
	{findings.OpenToNetwork, findings.Warning, "a server has aclEnable=false", "", func(o *outage) {
		o.showsOpen.Store(true)
		o.Start(withSettings("server --auth= --set brokerName=broker-a --listener "+outside, []string{"aclEnable=false"})...)
		o.define()
	}},
	{findings.OpenToNetwork, findings.Warning, "a name server without a broker has --auth=log", "", func(o *outage) {
		o.showsOpen.Store(true)
		o.nameServers += ";" + testsite.Host(1) + ":9876"
		o.single("namesrvAddr=" + o.nameServers)
		o.Start("nameserver", "--auth=log")
	}},
	{findings.PlainLogins, findings.Notice, "a server reports that it accepts plain logins", "", func(o *outage) {
		o.single()
		report(o, protocol.GetFindings, func(_ string, r *map[string]any) { (*r)["plainLogins"] = true })
	}},
	{findings.PlainLogins, findings.Warning, "a server reports a plain login", "", func(o *outage) {
		o.single()
		report(o, protocol.GetFindings, func(_ string, r *map[string]any) { (*r)["plainClient"] = "10.7.2.1" })
	}},
	{findings.UpgradeOpen, findings.Notice, "a broker reports an earlier format", "", func(o *outage) {
		o.single()
		o.reportState(protocol.FinishedFormatKey, "9")
	}},
	{"undecided_transactions", findings.Warning, "a producer does not decide", "", func(o *outage) {
		o.single("transactionCheckMax=1", "transactionCheckInterval=5000")
		o.member("a", "orders", "*").want(ok, undecidedSend())
	}},
	{findings.NoMembers, findings.Warning, "a backlog has no member", checkOne, func(o *outage) {
		o.single()
		o.connect(balancer).want(ok, commit(0))
		o.run("produce orders m")
	}},
	{findings.NoProgress, findings.Warning, "the handlers of a POP consumer hang", "", func(o *outage) {
		o.single()
		o.run("produce orders first second")
		w := o.member("a", "orders", "*")
		o.every(5*time.Second, func() { w.call(pop(false, 3*time.Hour)) })
	}},
	{findings.DeadLetters, findings.Warning, "a member gives up a message", "", func(o *outage) {
		o.single()
		o.neglect("other", "audit")
		o.run("offset skip audit other --yes")
	}},
	{findings.GroupStopped, findings.Notice, "consumption is disabled", "", func(o *outage) {
		o.single()
		o.run("group update billing --enable=false")
	}},
	{protocol.FaultMissingGroup, findings.Warning, "a broker lacks the group", checkBoth, func(o *outage) {
		o.fixedRoles()
		o.run("config set autoCreateSubscriptionGroup=false")
		o.run("group delete billing --broker broker-a --yes")
		o.member("a", "orders", "*")
	}},
	{protocol.FaultAllMembersPaused, findings.Warning, "the only member is paused", checkBoth, func(o *outage) {
		o.single()
		o.member("a", "orders", "*")
		o.run("group pause billing --member a")
	}},
	{protocol.FaultHiddenMessages, findings.Warning, "a queue is no longer read", checkBoth, func(o *outage) {
		o.single()
		o.run("topic update orders -q 2")
		w := o.connect(balancer)
		w.want(ok, request(protocol.UpdateConsumerOffset, "consumerGroup=billing topic=orders queueId=1 commitOffset=0", ""))
		w.want(ok, request(protocol.SendMessageV2, "a=shop b=orders c=TBW102 d=1 e=1 f=0 g=1 h=0", "m"))
		o.run("topic update orders --read-queues 1 --write-queues 1 --force")
	}},
	{protocol.FaultInvalidFilter, findings.Warning, "a filter has a syntax error", checkBoth, func(o *outage) {
		o.single()
		o.member("a", "orders", "price >")
	}},
	{protocol.FaultUnequalSubscriptions, findings.Warning, "members have different topics", checkBoth, func(o *outage) {
		o.single()
		o.run("topic create other -q 1")
		o.member("a", "orders", "*")
		o.member("b", "other", "*")
	}},
	{protocol.FaultBlockedByFilters, findings.Warning, "a broker reports a queue that waits", checkBoth, func(o *outage) {
		o.single()
		o.reportFault(protocol.FaultBlockedByFilters)
	}},
	{protocol.FaultSharedClientID, findings.Warning, "two members have one id", checkBoth, func(o *outage) {
		o.single()
		o.member("a", "orders", "*")
		o.member("a", "orders", "*")
	}},
	{protocol.FaultMemberMissesBroker, findings.Warning, "a member reaches one of two brokers", checkBoth, func(o *outage) {
		o.fixedRoles()
		o.member("a", "orders", "*")
		direct := o.connect("10.8.0.1:10911") // Only the listener passes heartbeats to all brokers.
		o.join(direct, "b", protocol.ConsumePassively, `{"topic":"orders","subString":"*","expressionType":"TAG"}`)
	}},
	{protocol.FaultUnassignedQueue, findings.Warning, "a job reads one of two queues", checkBoth, func(o *outage) {
		o.single()
		o.run("topic expand orders --queues 2")
		o.run("produce orders --queue 0 read")
		o.run("produce orders --queue 1 unread")
		w := o.connect(balancer)
		o.join(w, "a", protocol.ConsumeActively, "")
		w.want(ok, commit(1))
		o.every(5*time.Second, func() { w.call(pull("broker-a", 0)) })
	}},
	{protocol.FaultBlockingMessage, findings.Warning, "an orderly member does not acknowledge", checkBoth, func(o *outage) {
		o.single()
		o.run("produce orders first")
		o.run("produce orders second")
		w := o.member("a", "orders", "*")
		o.every(5*time.Second, func() { w.call(pop(true, 10*time.Second)) })
	}},
	{protocol.FaultOffsetBeyondEnd, findings.Warning, "a member commits too much", checkBoth, func(o *outage) {
		o.single()
		o.member("a", "orders", "*").want(ok, commit(5))
	}},
	{protocol.FaultNotOrderly, findings.Warning, "a broker reports a FIFO topic out of order", checkBoth, func(o *outage) {
		o.single()
		o.reportFault(protocol.FaultNotOrderly)
	}},
	{protocol.FaultBlockedLane, findings.Warning, "a broker reports a blocked lane", checkBoth, func(o *outage) {
		o.single()
		o.reportFault(protocol.FaultBlockedLane)
	}},
	{protocol.FaultUnconsumedQueue, findings.Warning, "a member does not pull", checkBoth, func(o *outage) {
		o.single()
		o.member("a", "orders", "*").want(ok, commit(0))
		o.run("produce orders m")
	}},
	{protocol.FaultStuckMember, findings.Warning, "a member does not commit", checkBoth, func(o *outage) {
		o.single()
		o.run("produce orders m")
		w := o.member("a", "orders", "*")
		w.want(ok, commit(0))
		o.every(5*time.Second, func() { w.call(pull("broker-a", 0)) })
	}},
	{protocol.FaultFallingBehind, findings.Warning, "a member is too slow", checkBoth, func(o *outage) {
		o.single()
		w := o.member("a", "orders", "*")
		consumed := 0
		o.every(2*time.Second, func() {
			for range 4 {
				w.call(send("broker-a", "m"))
			}
			w.call(pull("broker-a", consumed))
			consumed++
			w.call(commit(consumed))
		})
	}},
	{protocol.FaultHoldsLog, findings.Warning, "a broker reports a large backlog", checkBoth, func(o *outage) {
		o.single()
		o.reportFault(protocol.FaultHoldsLog)
	}},
}

const smallLog = "--set mappedFileSizeCommitLog=16777216"

// outage is a site at which something goes wrong. Its first server has the console.
type outage struct {
	*site
	nameServers string
	edit        atomic.Pointer[testsite.Editor]
	repeating   sync.WaitGroup // counts the goroutines of every
	ended       atomic.Bool
	showsOpen   atomic.Bool // Otherwise the servers do not report that they are open, so that all can be well.
}

func newOutage(t *testing.T) *outage {
	o := &outage{site: newSite(t), nameServers: testsite.Host(0) + ":9876"}
	o.Edit = func(host string, code int32, resp *remoting.Command) {
		if code == protocol.GetFindings && !o.showsOpen.Load() {
			resp.Body = bytes.ReplaceAll(resp.Body, []byte(`"open":true`), []byte(`"open":false`))
		}
		if !o.showsOpen.Load() {
			resp.Fields = slices.DeleteFunc(resp.Fields, func(f header.Field) bool { return string(f.Key) == protocol.OpenField })
		}
		if edit := o.edit.Load(); edit != nil {
			(*edit)(host, code, resp)
		}
	}
	return o
}

func withSettings(line string, settings []string) []string {
	args := strings.Fields(line + " " + smallLog)
	for _, setting := range settings {
		args = append(args, "--set", setting)
	}
	return args
}

// single starts one server, with the topic orders and the group billing.
func (o *outage) single(settings ...string) {
	o.Start(withSettings("server --set brokerName=broker-a --listener "+outside, settings)...)
	o.define()
}

// cluster is like single for three servers with one broker group.
func (o *outage) cluster(settings ...string) {
	o.StartCluster(3, withSettings("server --groups 1 --listener "+outside, settings)...)
	o.nameServers = strings.Join(o.NameServers(), ";")
	o.define()
}

// fixedRoles is like single, and adds the broker group broker-b.
func (o *outage) fixedRoles() (master, slave *server) {
	o.Start(withSettings("server --set brokerName=broker-a --listener "+outside, nil)...)
	master = o.broker("brokerName=broker-b", "brokerRole=SYNC_MASTER")
	slave = o.broker("brokerName=broker-b", "brokerRole=SLAVE", "brokerId=1")
	o.define()
	return master, slave
}

func (o *outage) broker(settings ...string) *server {
	return o.Start(withSettings("broker -n "+o.nameServers, settings)...)
}

func (o *outage) define() {
	o.behind.Store(o.Servers[0])
	time.Sleep(settleTime)
	o.run("topic create orders -q 1")
	o.run("group create billing")
}

// crash kills servers at the same moment.
func (o *outage) crash(servers ...*server) {
	for _, s := range servers {
		s.Kill()
	}
	for _, s := range servers {
		s.Stop()
	}
}

// certificate returns the settings for a certificate that expires after some time.
func (o *outage) certificate(left time.Duration) []string {
	pair := testcert.Authority(o.t).Sign(o.t, &x509.Certificate{NotAfter: time.Now().Add(left)})
	return []string{"tls.server.certPath=" + pair.CertFile, "tls.server.keyPath=" + pair.KeyFile}
}

// every calls f now, and then at intervals until the test ends.
func (o *outage) every(interval time.Duration, f func()) {
	f()
	o.repeating.Go(func() {
		for time.Sleep(interval); !o.ended.Load(); time.Sleep(interval) {
			f()
		}
	})
}

// end stops what every has begun.
func (o *outage) end() {
	o.ended.Store(true)
	o.repeating.Wait()
}

// member returns the connection of a member of billing, which only sends heartbeats. A filter other than * is in SQL92.
func (o *outage) member(id, topic, filter string) *wire {
	kind := "SQL92"
	if filter == "*" {
		kind = "TAG"
	}
	w := o.connect(balancer)
	o.join(w, id, protocol.ConsumePassively, fmt.Sprintf(`{"topic":%q,"subString":%q,"expressionType":%q}`, topic, filter, kind))
	return w
}

// join sends the heartbeats of a member of billing on a connection. The subscriptions are in JSON.
func (o *outage) join(w *wire, id string, kind protocol.ConsumeType, subscriptions string) {
	body := fmt.Sprintf(`{"clientID":%q,"producerDataSet":[{"groupName":"shop"}],"consumerDataSet":[{"groupName":"billing",
		"consumeType":%q,"messageModel":"CLUSTERING","subscriptionDataSet":[%s]}]}`, id, kind, subscriptions)
	o.every(20*time.Second, func() { w.call(request(protocol.HeartBeat, "", body)) })
}

func commit(offset int) *remoting.Command {
	return request(protocol.UpdateConsumerOffset, fmt.Sprint("consumerGroup=billing topic=orders queueId=0 bname=broker-a commitOffset=", offset), "")
}

// undecidedSend returns the first step of a transaction.
func undecidedSend() *remoting.Command {
	req := request(protocol.SendMessageV2, "a=shop b=orders c=TBW102 d=1 e=0 f=4 g=1 h=0", "m")
	req.Fields.Add("i", "TRAN_MSG\x01true\x02PGROUP\x01shop\x02UNIQ_KEY\x01A1\x02")
	return req
}

func pop(orderly bool, invisible time.Duration) *remoting.Command {
	const fields = "consumerGroup=billing topic=orders order=%t invisibleTime=%d queueId=0 maxMsgNums=1 pollTime=0 initMode=0 bname=broker-a"
	return request(protocol.PopMessage, fmt.Sprintf(fields, orderly, invisible.Milliseconds()), "")
}

// report changes the bodies of the successful responses to a request.
func report[T any](o *outage, request int32, change func(host string, body *T)) {
	o.edit.Store(new(testsite.Editor(func(host string, code int32, resp *remoting.Command) {
		if code != request || resp.Code != protocol.Success {
			return
		}
		body := new(T)
		if err := javajson.Unmarshal(resp.Body, body); err != nil {
			o.t.Errorf("%s: %v", protocol.CodeName(code), err)
			return
		}
		change(host, body)
		resp.Body = javajson.Marshal(body, javajson.Standard)
	})))
}

func (o *outage) reportState(key, value string) {
	report(o, protocol.GetBrokerRuntimeInfo, func(_ string, info *protocol.RuntimeInfo) { info.Table[key] = value })
}

func (o *outage) reportOwn(kind string, severity findings.Severity, scope protocol.FaultScope) {
	fault := protocol.Fault{Kind: kind, Severity: severity, Scope: scope, Cause: protocol.Say("%s is ill", protocol.TheReporter), Command: "doctor"}
	report(o, protocol.GetBrokerRuntimeInfo, func(_ string, info *protocol.RuntimeInfo) { info.Faults = append(info.Faults, fault) })
}

func (o *outage) reportFault(kind string) {
	fault := protocol.GroupFault{Kind: kind, Group: "billing", Topic: "orders", Since: time.Now().UnixMilli(), Text: "something is wrong"}
	report(o, protocol.CheckConsumerGroups, func(_ string, c *protocol.GroupCheck) { c.Faults = append(c.Faults, fault) })
}

func (o *outage) reportMirror(group protocol.MirrorGroup) {
	group.Name = "broker-a"
	body, err := json.Marshal(protocol.MirrorStatus{Server: o.nameServers, Groups: []protocol.MirrorGroup{group}})
	check(o.t, err)
	o.edit.Store(new(testsite.Editor(func(_ string, code int32, resp *remoting.Command) {
		if code == protocol.GetMirrorStatus {
			resp.Code = protocol.Success
			resp.Body = body
		}
	})))
}
