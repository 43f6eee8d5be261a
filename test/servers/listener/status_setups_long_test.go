// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func subjects(list []findings.Episode) string {
	return summary(list, func(e findings.Episode) string { return string(e.Kind) + ":" + e.Subject })
}

// wantHistory checks the kinds and subjects of the entries that have needed a person lately, and that each has ended.
func (o *outage) wantHistory(last time.Duration, want string) {
	o.t.Helper()
	history, code := o.status("--from " + last.String())
	history = slices.DeleteFunc(history, func(e findings.Episode) bool { return !e.NeedsPerson() })
	lasts := slices.ContainsFunc(history, func(e findings.Episode) bool { return e.Until.IsZero() })
	if code != 0 || lasts || subjects(history) != want || len(history) != len(strings.Fields(want)) {
		o.t.Errorf("the history is %+v, with exit code %d, want %s", history, code, want)
	}
}

// restart stops a server for some time.
func (o *outage) restart(s *server, down time.Duration) *server {
	s.Stop()
	s.Kill()
	time.Sleep(down)
	return o.StartOn(s.Machine, s.Args...)
}

func TestStatusWatches(t *testing.T) { virtual.Test(t, testStatusWatches) }

// The watch begins before the server does, and must outlast each fault.
func testStatusWatches(t *testing.T) {
	o := newOutage(t)
	ctx, interrupt := context.WithCancel(t.Context())
	var out, errOut, rounds string
	var code int
	var watching sync.WaitGroup
	watching.Go(func() { out, errOut, code = o.command(ctx, "status --watch=5s") })
	watching.Go(func() { rounds, _, _ = o.command(ctx, "status --watch=5s -o json") })
	time.Sleep(10 * time.Second)
	o.single()
	o.Servers[0].Disk.Fill(100<<30, 80)
	time.Sleep(time.Minute)
	o.Servers[0].Disk.Fill(100<<30, 5)
	time.Sleep(time.Minute)
	interrupt()
	watching.Wait()

	rest := out
	for _, text := range []string{"not_checked", "all is well", "disk_full", "all is well"} {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Fatalf("%q is missing, or at the wrong place:\n%s", text, out)
		}
	}
	if code != 0 || strings.Contains(rest, "SEVERITY") || !strings.Contains(errOut, "1 finding needs a person") {
		t.Errorf("exit code %d:\n%s%s", code, out, errOut)
	}
	var verdicts []bool
	for line := range strings.Lines(rounds) {
		var round struct{ NeedsPerson bool }
		check(t, json.Unmarshal([]byte(line), &round))
		verdicts = append(verdicts, round.NeedsPerson)
	}
	if !slices.Equal(slices.Compact(verdicts), []bool{true, false, true, false}) {
		t.Errorf("the rounds in JSON are:\n%s", rounds)
	}
}

func TestFailoverEndsNoFinding(t *testing.T) { virtual.Test(t, testFailoverEndsNoFinding) }

func testFailoverEndsNoFinding(t *testing.T) {
	o := newOutage(t)
	o.cluster()
	o.connect(balancer).want(ok, commit(0))
	o.run("produce orders m")
	o.await(findings.NoMembers, findings.Warning)
	time.Sleep(30 * time.Second)

	o.crash(o.masterOf("broker-a"))
	for began := time.Now(); time.Since(began) < 100*time.Second; time.Sleep(max(100*time.Millisecond, time.Since(began)/4)) {
		if list, code := o.status(""); code != 1 || !strings.Contains(subjects(list), "no_members:billing") {
			t.Errorf("%s after the crash: exit code %d, %+v", time.Since(began), code, list)
		}
	}
	history, _ := o.status("--from 1h")
	i := slices.IndexFunc(history, func(e findings.Episode) bool { return e.Kind == findings.NoMembers })
	if i < 0 || history[i].Times != 1 || !history[i].Until.IsZero() {
		t.Errorf("the history is %+v", history)
	}
}

func TestDeploymentOfALaggingGroup(t *testing.T) { virtual.Test(t, testDeploymentOfALaggingGroup) }

// The backlog is old when the last member leaves. Its successor has a minute nevertheless.
func testDeploymentOfALaggingGroup(t *testing.T) {
	o := newOutage(t)
	o.single("unconsumedQueueTimeout=3600000")
	o.run("produce orders m")
	w := o.member("a", "orders", "*")
	w.want(ok, commit(0))
	time.Sleep(3 * time.Minute)
	o.end()
	check(t, w.Close())
	left := time.Now()
	for range 5 {
		time.Sleep(10 * time.Second)
		if list, code := o.status(""); code != 0 {
			t.Errorf("after %s: %+v", time.Since(left), list)
		}
	}
	time.Sleep(30 * time.Second)
	if list, _ := o.status(""); subjects(list) != "no_members:billing" || list[0].Since.Before(left) {
		t.Errorf("after %s: %+v, want a finding since %s", time.Since(left), list, left)
	}
}

func TestBacklogsOfLanes(t *testing.T) { virtual.Test(t, testBacklogsOfLanes) }

// Each side is reported with its own messages. A lane that falls back, or that has none, needs no member.
func testBacklogsOfLanes(t *testing.T) {
	o := newOutage(t)
	o.single()
	o.connect(balancer).want(ok, commit(0))
	for lane, fallback := range map[string]string{"waits": "never", "empty": "never", "yields": "2m"} {
		o.run("group create " + lane + " --lane-of billing --lane-filter env='" + lane + "' --lane-fallback " + fallback)
	}
	o.run("produce orders a b")
	o.run("produce orders c d e --property env=waits")
	o.run("produce orders f --property env=yields")
	for _, ofBase := range []int{2, 3, 3} {
		time.Sleep(95 * time.Second)
		list, _ := o.status("")
		if subjects(list) != "no_members:billing no_members:waits" ||
			!strings.Contains(list[0].Cause, fmt.Sprintf("at least %d,", ofBase)) || !strings.Contains(list[1].Cause, "at least 3,") {
			t.Errorf("got %+v, want %d messages of the base, and 3 of the lane that waits", list, ofBase)
		}
	}

	o.run("produce orders" + strings.Repeat(" m", 2500)) // A sample of so many never counts as none.
	time.Sleep(5 * time.Minute)
	if list, _ := o.status(""); strings.Contains(subjects(list), "yields") {
		t.Errorf("a lane that has fallen back is reported: %+v", list)
	}
}

func TestSlowMessageIsProgress(t *testing.T) { virtual.Test(t, testSlowMessageIsProgress) }

// One message stays in flight and holds the offset back, while the group finishes the others.
func testSlowMessageIsProgress(t *testing.T) {
	o := newOutage(t)
	defer o.end()
	o.single()
	o.run("produce orders slow")
	w := o.member("a", "orders", "*")
	w.want(ok, pop(false, 3*time.Hour))
	offset := 0
	o.every(20*time.Second, func() {
		offset++
		w.call(send("broker-a", "m"))
		popped := w.call(pop(false, time.Minute))
		ack := request(protocol.AckMessage, fmt.Sprint("consumerGroup=billing topic=orders queueId=0 bname=broker-a offset=", offset), "")
		ack.Fields.Add("extraInfo", fmt.Sprintf("%d %s 60000 %s 0 broker-a 0 %[1]d",
			offset, popped.Fields.Text("popTime"), popped.Fields.Text("reviveQid")))
		w.call(ack)
	})
	time.Sleep(7 * time.Minute)
	if list, code := o.status(""); code != 0 || len(list) > 0 {
		t.Errorf("exit code %d, %+v", code, list)
	}
	if metrics := o.metricsOf(o.Servers[0]); !strings.Contains(metrics, `goddard_findings{goddard_namespace="",kind="not_checked",severity="error"} 0`) {
		t.Error("the metric does not show that the server judges")
	}
}

func TestLeaderWithoutBroker(t *testing.T) { virtual.Test(t, testLeaderWithoutBroker) }

func testLeaderWithoutBroker(t *testing.T) {
	o := newOutage(t)
	const join = " --data /data --join 10.7.0.1:9878,10.7.0.2,10.7.0.3"
	o.Start(strings.Fields("controller" + join)...)
	for range 2 {
		o.Start(withSettings("server --console=false --groups 1"+join, nil)...)
	}
	nameServers := o.NameServers()[1:]
	o.nameServers = strings.Join(nameServers, ";")
	o.AwaitFormed(testsite.Members{NameServers: nameServers, Controllers: 1})

	running := slices.Clone(o.Servers[1:])
	leads := func(addr string) bool {
		out, _, _ := o.command(t.Context(), describe)
		return strings.Contains(out, addr+" (leader)")
	}
	for elections := 0; !leads("10.7.0.1:9878"); elections++ {
		if elections == 40 {
			t.Fatal("the controller does not become the leader")
		}
		if i := slices.IndexFunc(running, func(s *server) bool { return leads(s.Host + ":9876") }); i >= 0 {
			heal := o.Cut(virtual.Around(running[i].Host)) // Only after a silent failure is the next leader random.
			time.Sleep(10 * time.Second)
			heal()
		}
		time.Sleep(15 * time.Second)
	}

	time.Sleep(90 * time.Second) // A server that was cut off has had findings of its own.
	began := time.Now()
	for i := range running { // One of them is the judge.
		running[i] = o.restart(running[i], 3*time.Minute)
		time.Sleep(time.Minute)
	}
	o.wantHistory(time.Since(began), "server_down:10.7.0.2:9876 server_down:10.7.0.3:9876")

	running[0].Disk.Fill(100<<30, 80)
	time.Sleep(time.Minute)
	judges := summary(running, func(s *server) string {
		if strings.Contains(o.metricsOf(s), "goddard_findings{") {
			return s.Host
		}
		return ""
	})
	if len(strings.Fields(judges)) != 1 || !leads("10.7.0.1:9878") {
		t.Errorf("the servers that judge are %q, want one beside a leader without a broker", judges)
	}
}

func TestCommandsNameALostMajority(t *testing.T) { virtual.Test(t, testCommandsNameALostMajority) }

func testCommandsNameALostMajority(t *testing.T) {
	o := newOutage(t)
	o.cluster()
	o.crash(o.Servers[1], o.Servers[2])
	o.restart(o.Servers[0], time.Second)
	time.Sleep(time.Minute)
	for _, line := range []string{"group list", "user list"} {
		if _, errOut, code := o.command(t.Context(), line); code != 1 || !strings.Contains(errOut, "majority") {
			t.Errorf("%s: exit code %d, %s", line, code, errOut)
		}
	}
}

func TestStatusWithFixedRoles(t *testing.T) { virtual.Test(t, testStatusWithFixedRoles) }

func testStatusWithFixedRoles(t *testing.T) {
	o := newOutage(t)
	o.Start("nameserver")
	const line = "broker --data /data --set brokerName=broker-a -n 10.7.0.1:9876"
	master := o.Start(withSettings(line, []string{"brokerRole=SYNC_MASTER"})...)
	slave := o.Start(withSettings(line, []string{"brokerRole=SLAVE", "brokerId=1"})...)
	time.Sleep(time.Minute)
	if list, code := o.status(""); code != 0 || len(list) != 0 {
		t.Errorf("at the start: exit code %d, %+v", code, list)
	}

	o.every(5*time.Second, func() {
		if list, code := o.status(""); code != 0 {
			t.Errorf("a rolling restart needs a person: %+v", list)
		}
	})
	slave = o.restart(slave, 40*time.Second)
	time.Sleep(time.Minute)
	master = o.restart(master, 40*time.Second)
	time.Sleep(time.Minute)
	o.end()

	// Each broker misses its own outage.
	o.restart(slave, 3*time.Minute)
	time.Sleep(time.Minute)
	o.restart(master, 3*time.Minute)
	time.Sleep(time.Minute)
	o.wantHistory(time.Hour, "no_master:broker-a server_down:broker-a")
}

func TestReplacedCertificateEndsItsFinding(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		o := newOutage(t)
		expiring, lasting := o.certificate(time.Hour), o.certificate(90*24*time.Hour)
		o.single(expiring...)
		o.await(findings.Certificate, findings.Warning)
		time.Sleep(30 * time.Second)
		for i := range expiring {
			_, from, _ := strings.Cut(lasting[i], "=")
			_, to, _ := strings.Cut(expiring[i], "=")
			check(t, os.Rename(from, to))
		}
		time.Sleep(2 * time.Minute)
		o.wantHistory(time.Hour, "certificate_expires:10.7.0.1:10911")
	})
}

func TestStatusAnswersWhileAServerIsFrozen(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		o := newOutage(t)
		o.cluster()
		for _, s := range o.Servers {
			thaw := o.Cut(virtual.Around(s.Host))
			for range 5 {
				began := time.Now()
				list, _ := o.status("")
				if took := time.Since(began); took > 5*time.Second || len(list) == 0 {
					t.Errorf("without %s, the command lists %+v after %s", s.Host, list, took)
				}
				time.Sleep(3 * time.Second)
			}
			thaw()
			time.Sleep(30 * time.Second)
		}
	})
}

// The test is not parallel, because commands read their keys from the environment.
func TestConfinedUserSeesItsOwnHistory(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	actAs := func(user, secret string) {
		t.Setenv("GODDARD_ACCESS_KEY", user)
		t.Setenv("GODDARD_SECRET_KEY", secret)
	}
	t.Setenv("GODDARD_TLS", "false") // The test edits the responses, so they must be plain.
	actAs("root", secret)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // The timers of the servers must end.
		o := newOutage(t)
		settings := append(o.certificate(time.Hour), `initAuthenticationUser={"username":"root","password":"`+secret+`"}`)
		o.Start(withSettings("server --auth --set brokerName=broker-a --listener "+outside, settings)...)
		o.define()
		for _, group := range []string{"shop%billing", "bank%billing"} {
			o.run("group create " + group + " --enable=false")
		}
		var user struct{ SecretKey string }
		created, _, _ := o.command(t.Context(), "user create clerk -o json")
		check(t, json.Unmarshal([]byte(created), &user))
		o.reportState(protocol.RefusedTopicsKey, "shop%orders bank%orders")
		time.Sleep(30 * time.Second)
		if all, _ := o.status("--from 1h"); len(all) != 5 {
			t.Errorf("an administrator gets %+v", all)
		}

		if _, errOut, _ := o.command(t.Context(), "status --namespace sohp"); !strings.Contains(errOut, "no topics and no groups") {
			t.Errorf("a misspelt namespace gets no hint: %s", errOut)
		}

		actAs("clerk", "wrong")
		if _, errOut, code := o.command(t.Context(), "status --from 1h"); code != 1 || strings.Contains(errOut, "keeps none") {
			t.Errorf("with a wrong key: exit code %d, %s", code, errOut)
		}

		actAs("clerk", user.SecretKey)
		if list, code := o.status("--namespace shop"); code != 1 || subjects(list) != "not_checked:shop" {
			t.Errorf("a user without rights gets %+v, with exit code %d", list, code)
		}
		if list, _ := o.status("--from 1h"); len(list) > 0 {
			t.Errorf("a user without rights gets the history %+v", list)
		}

		actAs("root", secret)
		o.run("user confine clerk shop")
		actAs("clerk", user.SecretKey)
		for _, line := range []string{"status --namespace bank", "status --namespace bank --from 1h"} {
			out, errOut, code := o.command(t.Context(), line)
			if code != 1 || out != "" || !strings.Contains(errOut, "confined to the namespace shop") {
				t.Errorf("%s: exit code %d:\n%s%s", line, code, out, errOut)
			}
		}
		const own = "group_stopped:shop%billing topic_refused:shop%orders"
		for flags, want := range map[string]string{
			"--from 1h":                  own,
			"--from 1h --namespace shop": own,
			"--namespace shop":           own,
			"":                           "group_stopped:shop%billing not_checked:DefaultCluster topic_refused:shop%orders",
		} {
			list, code := o.status(flags)
			if subjects(list) != want || (code == 0) != strings.Contains(flags, "--from") {
				t.Errorf("status %s: exit code %d and %+v, want %s", flags, code, list, want)
			}
		}

		o.edit.Store(new(testsite.Editor(func(string, int32, *remoting.Command) {})))
		for _, step := range []struct{ lines, want string }{
			{"topic create shop%orders,produce shop%orders message,namespace limit shop --stored-bytes 10", "namespace_full:shop"},
			{"namespace limit shop --stored-bytes 0,config set brokerPermission=4 --force", "not_checked:shop"},
		} {
			actAs("root", secret)
			for line := range strings.SplitSeq(step.lines, ",") {
				o.run(line)
			}
			time.Sleep(3 * time.Minute)
			actAs("clerk", user.SecretKey)
			if list, code := o.status("--namespace shop"); code != 1 || subjects(list) != "group_stopped:shop%billing "+step.want {
				t.Errorf("after %s: exit code %d and %+v", step.lines, code, list)
			}
		}
	})
}

// The test is not parallel, because commands read their keys from the environment.
func TestTeamGetsTheStatusOfItsGroups(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	actAs := func(user, secret string) {
		t.Setenv("GODDARD_ACCESS_KEY", user)
		t.Setenv("GODDARD_SECRET_KEY", secret)
	}
	t.Setenv("GODDARD_TLS", "false") // The test edits the responses, so they must be plain.
	actAs("root", secret)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // The timers of the servers must end.
		o := newOutage(t)
		settings := []string{`initAuthenticationUser={"username":"root","password":"` + secret + `"}`}
		o.Start(withSettings("server --auth --set brokerName=broker-a --listener "+outside, settings)...)
		o.define()
		o.run("group create other")
		var user struct{ SecretKey string }
		created, _, _ := o.command(t.Context(), "user create team -o json")
		check(t, json.Unmarshal([]byte(created), &user))
		o.run("acl grant team --produce orders --consume orders --group billing")
		o.run("produce orders first")
		for _, group := range []string{"billing", "other"} {
			o.run("consume orders --from beginning --max 1 --group " + group)
		}

		actAs("team", user.SecretKey)
		if list, code := o.status(""); code != 0 || subjects(list) != "not_checked:DefaultCluster" {
			t.Errorf("without a fault: exit code %d and %+v", code, list)
		}
		o.run("produce orders unread")
		o.await(findings.NoMembers, findings.Warning)
		list, code := o.status("")
		if code != 1 || subjects(list) != "no_members:billing not_checked:DefaultCluster" || strings.Contains(list[0].Cause, "Last known") {
			t.Fatalf("with a backlog: exit code %d and %+v", code, list)
		}
		if out, errOut, _ := o.command(t.Context(), strings.TrimPrefix(list[0].Command, "goddard ")); !strings.Contains(out+errOut, "member") {
			t.Errorf("%s prints:\n%s%s", list[0].Command, out, errOut)
		}
		if _, errOut, code := o.command(t.Context(), "group check other"); code != 1 || !strings.Contains(errOut, "NO_PERMISSION") {
			t.Errorf("the group of another team: exit code %d, %s", code, errOut)
		}
	})
}

func TestLastKnownFindingEndsWithItsBacklog(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		o := newOutage(t)
		o.cluster()
		o.run("produce orders first")
		o.run("consume orders --from beginning --max 1 --group billing")
		o.run("produce orders unread")
		o.await(findings.NoMembers, findings.Warning)
		time.Sleep(20 * time.Second) // The history has the finding.
		o.run(o.election("broker-a"))
		time.Sleep(20 * time.Second)
		if list, code := o.status(""); code != 1 || !strings.Contains(subjects(list), "no_members:billing") {
			t.Fatalf("after the election: exit code %d and %+v", code, list)
		}
		o.run("consume orders --max 1 --group billing")
		if list, code := o.status(""); code != 0 {
			t.Errorf("without a backlog: exit code %d and %+v", code, list)
		}
	})
}
