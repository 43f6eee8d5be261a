// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cli_test

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// prepareSweep creates the topics, the users and the message of a sweep.
func (g *guarded) prepareSweep() (nobody, other signing.Credentials, id string) {
	g.do("topic create --queues 1 " + own.topic + " " + ofOthers.topic)
	c := dialAs(g.t, g.says["broker"], g.admin)
	c.send(own.topic, "", "an order")
	resp := c.send(ofOthers.topic, "KEYS\x01k\x02", secretBody)
	if resp.Code != protocol.Success {
		g.t.Fatal(resp.Remark)
	}
	other = g.keys(fmt.Sprintf("acl grant other --resource Topic:%s,Group:%s --action All", own.topic, own.group))
	return g.keys("user create nobody"), other, resp.Fields.Text("msgId")
}

func TestEveryRequestNeedsItsRight(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false")
	nobody, other, id := g.prepareSweep()
	sweep(t, g.process, nobody, other, id)

	c := dialAs(t, g.says["broker"], g.admin)
	for _, code := range []int32{protocol.ViewMessageByID, protocol.QueryAllTopics, protocol.QueryMessage, protocol.PullMessage} {
		if resp := c.call(anyRequest(code, ofOthers, ofOthers, id)); !strings.Contains(string(resp.Body), secretBody) {
			t.Errorf("the %s of the sweep would not find the message: %d %s", protocol.CodeName(code), resp.Code, resp.Remark)
		}
	}
	if resp := dialAs(t, g.says["broker"], other).send(own.topic, "INNER_MULTI_DISPATCH\x01%LMQ%$salaries$a\x02", "x"); !refusedByGate(resp) {
		t.Errorf("a message for a queue of another topic: %d %s", resp.Code, resp.Remark)
	}
	for _, secret := range []string{g.admin.SecretKey, other.SecretKey} {
		if strings.Contains(g.stderr.String(), secret) {
			t.Error("the log has a secret key")
		}
	}
}

// A user that was made at one server works at all, also through a replica and after a failover.
func TestUsersOfACluster(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("0123456789abcdef", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	first := startGuarded(t, "--auth", "--cluster-key-file", key)
	nobody, other, id := first.prepareSweep()
	var others []*guarded
	for range 2 {
		p := start(t, quiet(t, "server", "--auth", "--cluster-key-file", key, "--join", first.says["name server"])...)
		others = append(others, &guarded{p, t, first.admin})
		c := dialAs(t, p.says["broker"], first.admin)
		testrun.Eventually(t, "the new server has the users and the message", func() bool {
			return c.call(anyRequest(protocol.ViewMessageByID, own, own, id)).Code == protocol.Success
		})
	}
	replica := others[0]
	local := replica.keys("acl grant local --produce orders --from 127.0.0.1")
	c := dialAs(t, replica.says["broker"], local)
	testrun.Eventually(t, "a replica forwards a send with the address of its client", func() bool {
		return c.send(own.topic, "", "x").Code == protocol.Success
	})
	sweep(t, replica.process, nobody, other, id)
	testrun.Eventually(t, "the password of the first console works at the others", func() bool {
		return replica.http("admin", first.password(), "/topics") == http.StatusOK
	})

	testrun.Eventually(t, "all brokers are in sync", func() bool {
		_, text := first.as(first.admin, "cluster describe --output json")
		return strings.Count(text, `"inSync":true`) == 3
	})
	first.signal(t, syscall.SIGKILL)
	testrun.Eventually(t, "a user can be created without the first server", func() bool {
		ok, _ := replica.as(first.admin, "user create probe"+fmt.Sprint(time.Now().UnixNano()))
		return ok
	})
	late := replica.keys("acl grant late --produce orders")
	for _, p := range others {
		for _, keys := range []signing.Credentials{local, late} {
			c := dialAs(t, p.says["broker"], keys)
			testrun.Eventually(t, keys.AccessKey+" can send after the failover", func() bool {
				return c.send(own.topic, "", "x").Code == protocol.Success
			})
		}
		if resp := dialAs(t, p.says["broker"], nobody).send(own.topic, "", "x"); !refusedByGate(resp) {
			t.Errorf("a user without rights after the failover: %d %s", resp.Code, resp.Remark)
		}
		if firstKeyLine.MatchString(p.stdout.String()) {
			t.Error("a server that has joined has created another first administrator")
		}
	}
}

// http returns the status of a request to the API: a GET, or a POST of a body.
func (g *guarded) http(user, password, path string, body ...string) int {
	g.t.Helper()
	method := map[bool]string{false: http.MethodGet, true: http.MethodPost}[len(body) > 0]
	req, _ := http.NewRequestWithContext(g.t.Context(), method, "http://"+g.says["http"]+"/api/v1"+path, strings.NewReader(strings.Join(body, "")))
	req.SetBasicAuth(user, password)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		g.t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

func TestUserAndACLCommands(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	g := startGuarded(t, "--auth", "--data", data)
	g.do("topic create --queues 1 orders salaries")
	shop, billing := g.keys("acl grant shop --produce orders"), g.keys("acl grant billing --consume orders --group billing")
	reader := g.keys("acl grant reader --consume orders")
	g.expect(signing.Credentials{}, "produce orders x", false, command.AccessKeyVariable)
	g.expect(shop, "produce orders hello", true, "")
	g.expect(shop, "produce salaries x", false, "goddard acl grant")
	g.expect(billing, "consume orders --group billing --from beginning --max 1", true, "hello")
	g.expect(reader, "consume orders --from beginning --max 1", true, "hello")
	g.expect(shop, "consume orders --from beginning --max 1", false, "has no permission")
	g.expect(shop, "user list", false, "has no permission")
	g.expect(g.admin, "acl refusals", true, "Pub on Topic:salaries")
	g.expect(g.admin, "acl check shop Pub Topic:orders", true, `"Allow Pub on Topic:orders"`)
	g.expect(g.admin, "acl check shop Sub Topic:%DLQ%billing", false, "no entry allows Sub on Group:billing")
	g.expect(g.admin, "acl revoke shop --produce order", false, "nothing was revoked")
	g.expect(g.admin, "acl grant shopp --deny --produce orders", false, "there is no user shopp")
	g.expect(g.admin, "user create shop", false, "exists already")
	g.expect(g.admin, "user delete admin --yes", false, "last administrator")

	rotated := g.keys("user rotate shop")
	g.expect(shop, "produce orders x", true, "")
	g.expect(rotated, "produce orders x", true, "")
	if text := g.do("user list") + g.do("user list --output json"); !strings.Contains(text, "an old key until") || strings.Contains(text, rotated.SecretKey) {
		t.Errorf("the list lacks the old key, or has a secret:\n%s", text)
	}
	g.expect(g.admin, "user rotate shop --finish", false, "still use an old key")
	g.do("user rotate shop --finish --yes")
	g.expect(shop, "produce orders x", false, "The secret key is wrong")
	g.expect(rotated, "produce orders x", true, "")

	// The console has the same users, and applies their denials.
	if got := g.http("admin", g.password(), "/users", `{"name":"eve","password":"long enough","role":"viewer"}`); got != http.StatusOK {
		t.Fatalf("create a user in the console: status %d", got)
	}
	g.do("acl grant eve --deny --consume salaries")
	for path, want := range map[string]int{"/messages?topic=orders": 200, "/messages?topic=salaries": 403, "/messages?key=k": 403, "/topics/salaries": 200} {
		if got := g.http("eve", "long enough", path); got != want {
			t.Errorf("%s: status %d, want %d", path, got, want)
		}
	}
	g.do("user update eve --disable")
	if got := g.http("eve", "long enough", "/topics"); got != http.StatusUnauthorized {
		t.Errorf("a disabled user in the console: status %d", got)
	}

	file := writeFile(t, filepath.Join(t.TempDir(), "plain_acl.yml"), "accounts:\n- accessKey: legacy\n  secretKey: 00123456\n  defaultTopicPerm: PUB\n  topicPerms: [salaries=DENY]\n")
	g.expect(g.admin, "user import --file "+file, true, "user legacy imported")
	legacy := signing.Credentials{AccessKey: "legacy", SecretKey: "00123456"}
	g.expect(legacy, "produce orders x", true, "")
	g.expect(legacy, "produce salaries x", false, "the decision is deny")

	_, out, errOut := runProgram(t, nil, "user", "reset", "--data", data)
	if !firstKeyLine.MatchString(out) {
		t.Fatal(out, errOut)
	}
	lost := g.admin
	g.admin.SecretKey = firstKeyLine.FindStringSubmatch(out)[1]
	testrun.Eventually(t, "the new key works", func() bool { ok, _ := g.as(g.admin, "user list"); return ok })
	g.expect(lost, "user list", false, "check signature failed")

	g.signal(t, syscall.SIGKILL)
	g.process = start(t, quiet(t, "server", "--auth", "--data", data, "--set", "brokerName="+sweptBroker)...)
	g.expect(rotated, "produce orders x", true, "")
	if strings.Contains(g.stdout.String(), "SECRET") {
		t.Errorf("the second start prints a key:\n%s", g.stdout.String())
	}
}

func TestSettingsThatAreNotEnforced(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]string{
		"--ignore-setting=aclEnable": "aclEnable has no effect, because of --ignore-setting",
	} {
		args := []string{"--set", "aclEnable=true", flag}
		g := &guarded{t: t, process: start(t, quiet(t, append([]string{"server"}, args...)...)...)}
		g.expect(signing.Credentials{}, "topic create orders", true, "")
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+g.says["http"]+"/api/v1/overview", nil)
		req.SetBasicAuth("admin", g.password())
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		page, _ := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		_, doctor, _ := runProgram(t, nil, append([]string{"doctor"}, quiet(t, append([]string{"server"}, args...)...)[1:]...)...)
		for place, text := range map[string]string{"log": g.stderr.String(), "console": string(page), "doctor": doctor} {
			if !strings.Contains(text, want) {
				t.Errorf("%s: the %s lacks %q:\n%s", flag, place, want, text)
			}
		}
	}
}

// A slave without controllers and a proxy that runs alone copy the users of the master.
func TestUsersAreCopied(t *testing.T) {
	t.Parallel()
	inner := `innerClientAuthenticationCredentials={"accessKey":"inner","secretKey":"between the servers"}`
	master := startGuarded(t, "--auth", "--console=false", "--set", inner)
	master.do("topic create --queues 1 orders")
	keys := master.keys("acl grant billing --consume orders --group billing")
	slave := start(t, quiet(t, "broker", "--auth", "-n", master.says["name server"], "--set", inner, "--set", "brokerName="+sweptBroker, "--set", "brokerRole=SLAVE", "--set", "brokerId=1")...)
	proxy := exec.CommandContext(t.Context(), goddard(t), "proxy", "--auth", "-n", master.says["name server"], "--grpc-listen", "127.0.0.1:0", "--http-listen", "")
	var banner lockedBuffer
	proxy.Env, proxy.Stdout = append(cleanEnviron(), environOf(master.admin)...), &banner
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = proxy.Wait() })
	grpcLine := regexp.MustCompile(`grpc +(\S+)`)
	testrun.Eventually(t, "the proxy serves", func() bool { return grpcLine.MatchString(banner.String()) })

	c, u := dialAs(t, slave.says["broker"], keys), dialGRPC(t, grpcLine.FindStringSubmatch(banner.String())[1], keys)
	allowed := func() (atSlave, atProxy bool) {
		code, _ := u.open(grpcMethods.ByName("QueryRoute"), &pb.QueryRouteRequest{Topic: &pb.Resource{Name: own.topic}})()
		return !refusedByGate(c.call(anyRequest(protocol.GetMaxOffset, own, own, ""))), code != pb.Code_UNAUTHORIZED
	}
	testrun.Eventually(t, "both have the user", func() bool { atSlave, atProxy := allowed(); return atSlave && atProxy })
	lone := master.keys("user create lone")
	viaProxy := dialGRPC(t, grpcLine.FindStringSubmatch(banner.String())[1], lone)
	testrun.Eventually(t, "the proxy reports the use of a key", func() bool {
		_, _ = viaProxy.open(grpcMethods.ByName("QueryRoute"), &pb.QueryRouteRequest{Topic: &pb.Resource{Name: own.topic}})()
		return regexp.MustCompile(`lone .* from 127.0.0.1`).MatchString(master.do("user list"))
	})
	master.do("user delete billing --yes")
	testrun.Eventually(t, "both refuse the deleted user", func() bool { atSlave, atProxy := allowed(); return !atSlave && !atProxy })
}

// A body can look like a record whose properties extend over the messages behind it.
func TestBodyThatLooksLikeARecord(t *testing.T) {
	t.Parallel()
	for mode, wantShown := range map[string]bool{"--auth": false, "--auth=log": true} {
		g := startGuarded(t, mode, "--console=false")
		_, other, _ := g.prepareSweep()
		const beyond, bodyAt = 1000, 88 // bytes
		host, c := netip.MustParseAddrPort("127.0.0.1:1"), dialAs(t, g.says["broker"], other)
		send := func(claimed int64) int64 {
			record := message.AppendRecord(nil, &message.Record{Topic: []byte(own.topic), PhysicalOffset: claimed, BornHost: host, StoreHost: host, Properties: make([]byte, beyond)})
			_, offset, _ := message.ParseOffsetID(c.send(own.topic, "", string(record[:len(record)-beyond])).Fields.Text("msgId"))
			return offset
		}
		first, second := send(0), send(0)
		planted := 2*second - first + bodyAt
		send(planted)
		dialAs(t, g.says["broker"], g.admin).send(ofOthers.topic, "", secretBody+strings.Repeat(".", beyond))
		resp := c.call(anyRequest(protocol.ViewMessageByID, own, own, string(message.AppendOffsetID(nil, host, planted))))
		if shown := strings.Contains(string(resp.Body), secretBody); shown != wantShown {
			t.Errorf("%s: the message of another topic is shown=%v: %d %s", mode, shown, resp.Code, resp.Remark)
		}
	}
}
