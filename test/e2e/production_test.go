// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testmanual"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// productionBlocks returns the code blocks in a language of the page about a production cluster.
func productionBlocks(t *testing.T, language string) (blocks []string) {
	page := readPage(t, "docs/start/production.md")
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

// startMachine starts a server with only the given variables, and with all ports on loopback, so that several machines fit on this one.
func startMachine(t *testing.T, nameServer string, env, args []string) *process {
	p := newProcess(t, slices.Concat(args, []string{"--listen", "127.0.0.1", "--nameserver-listen", nameServer, "--broker-listen", address(freePort(t)),
		"--ha-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0", "--grpc-listen", "127.0.0.1:0"})...)
	p.args = slices.Concat([]string{"env", "-i", testrun.FixedDiskLevel}, env, p.args)
	if err := p.start(); err != nil {
		t.Fatal(err)
	}
	return p
}

func awaitOutput(t *testing.T, text string, times int, servers []*process) {
	t.Helper()
	testrun.Eventually(t, "the servers print "+text, func() bool {
		n := 0
		for _, p := range servers {
			n += strings.Count(p.log.String(), text)
		}
		return n >= times
	})
}

// shell runs a script in a directory, which is also the home directory. The machines share their files, so scp does nothing.
func shell(t *testing.T, dir string, env []string, script string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), maxWait)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-ec", `goddard() { "$0" "$@"; }; scp() { :; }; `+script, goddard(t))
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, append([]string{"HOME=" + dir, "PATH=" + os.Getenv("PATH"), testrun.FixedDiskLevel}, env...), time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// production is the cluster of the page, with all machines on this one.
type production struct {
	t                  *testing.T
	blocks             []string
	etc, data, backups string
	addrs, listeners   []string
	servers            []*process
}

// These are the blocks of commands on the page.
const (
	keyBlock = iota
	startBlock
	loginBlock
	applicationBlock
	backupBlock
	furtherFlagsBlock
)

// startProduction follows the page up to its start command, to which it adds flags.
func startProduction(t *testing.T, prepare func(*production) (flags string)) *production {
	p := &production{t: t, blocks: productionBlocks(t, "sh"), etc: t.TempDir(), data: t.TempDir(), backups: t.TempDir()}
	for range 3 {
		p.addrs = append(p.addrs, address(freePort(t)))
		p.listeners = append(p.listeners, address(freePort(t)))
	}
	p.want(true, "", p.blocks[keyBlock])
	line := p.blocks[startBlock] + prepare(p)
	for i, addr := range p.addrs {
		p.servers = append(p.servers, startMachine(t, addr, nil, strings.Fields(p.on(i, line))[1:]))
	}
	awaitOutput(t, "started in", 3, p.servers)
	awaitOutput(t, "CA was created", 1, p.servers)
	awaitOutput(t, "these users are administrators", 3, p.servers)
	return p
}

// on adapts a script to a machine. The listener of the first server stands for the load balancer, which only passes
// connections on.
func (p *production) on(machine int, script string) string {
	return strings.NewReplacer("/etc/goddard", p.etc, "/var/lib/goddard", fmt.Sprint(p.data, "/", machine), "/mnt/backup", p.backups,
		"\\\n", "", "=:9880", "="+p.listeners[machine], "mq0:9880", p.listeners[0],
		"mq1,mq2,mq3", strings.Join(p.addrs, ","), "mq1", "127.0.0.1", "0.0.0.0", "127.0.0.1").Replace(script)
}

// want runs a script on the first machine, and checks its result and a text in its output.
func (p *production) want(succeeds bool, text, script string) string {
	p.t.Helper()
	out, err := shell(p.t, p.etc, nil, p.on(0, script))
	if (err == nil) != succeeds || !strings.Contains(out, text) {
		p.t.Fatalf("%s: %v, want %q in:\n%s", script, err, text, out)
	}
	return out
}

// eventually repeats a script until it succeeds.
func (p *production) eventually(script string) {
	p.t.Helper()
	var out string
	defer func() { p.t.Logf("%s:\n%s", script, out) }()
	testrun.Eventually(p.t, script, func() bool {
		var err error
		out, err = shell(p.t, p.etc, nil, p.on(0, script))
		return err == nil
	})
}

// useIt runs the commands of the page that prepare an application, and returns its secret key.
func (p *production) useIt() string {
	p.t.Helper()
	p.eventually("GODDARD_CLUSTER_KEY_FILE=cluster.key goddard user list -n mq1,mq2,mq3")
	return regexp.MustCompile(`\b[A-Z2-7]{26}\b`).FindString(p.want(true, "shop", p.blocks[loginBlock]))
}

func TestProductionPage(t *testing.T) {
	t.Parallel()
	p := startProduction(t, func(p *production) string {
		p.want(true, "", p.blocks[backupBlock])
		return p.blocks[furtherFlagsBlock]
	})
	want := p.want
	awaitOutput(t, "scheduled backup created", 1, p.servers)
	secret := p.useIt()

	want(true, "offset 0", strings.Replace(p.blocks[applicationBlock], "GODDARD_SECRET_KEY=...", "GODDARD_SECRET_KEY="+secret, 1))
	want(true, "", "goddard backup status; goddard console password --data /var/lib/goddard")
	// The drill itself has its own test, because it waits for timers.
	want(true, "orders", "goddard context login prod -n mq0:9880; goddard produce orders drill; goddard topic list")

	plain := "NAMESRV_ADDR=mq1,mq2,mq3 "
	anonymous := plain + "GODDARD_TLS_CA_FILE=ca.pem "
	shop := "GODDARD_ACCESS_KEY=shop GODDARD_SECRET_KEY=" + secret
	want(true, "", "export "+anonymous+shop+"; goddard produce orders paid")
	for _, addr := range p.addrs { // Each certificate has the name that the servers share.
		want(true, "", "export "+anonymous+shop+"; GODDARD_TLS_SERVER_NAME=mq.example.com goddard produce orders paid -n "+addr)
	}
	want(false, "other.example.com", "export "+anonymous+shop+"; GODDARD_TLS_SERVER_NAME=other.example.com goddard produce orders paid")
	want(false, "no permission", "export "+anonymous+shop+"; goddard backup status")
	want(false, "not signed", "export "+anonymous+"; goddard produce orders paid")
	want(false, "TLS", "export "+plain+shop+"; goddard produce orders paid")
	want(true, "encrypted", "goddard backup list file:///mnt/backup/goddard")
	want(true, "encrypted", "NAMESRV_ADDR=unused:port goddard --context prod backup list")
	want(false, "goddard topic create", "goddard produce ordrs paid")

	// A context keeps its keys and its TLS when it gets other addresses.
	want(true, "created backup", "cd /; goddard context set prod -n "+p.addrs[1]+"; goddard produce orders sent; goddard backup create file:///mnt/backup/goddard")
	want(false, "used together", "goddard context set prod --access-key other")
	want(false, "not signed", "goddard context set prod --access-key ''; goddard produce orders sent")
}

// The three servers of the README form a cluster, which serves its commands for a single server too.
func TestClusterOfTheReadme(t *testing.T) {
	t.Parallel()
	commands := testmanual.Commands(readPage(t, "README.md"))
	i := slices.IndexFunc(commands, func(line string) bool { return strings.Contains(line, "--join") })
	if i < 0 {
		t.Fatalf("none of these commands starts a cluster: %q", commands)
	}
	page := testmanual.Commands(readPage(t, "docs/start/production.md"))
	for _, line := range commands[i-1 : i+2] {
		if !slices.Contains(page, line) {
			t.Fatalf("production.md lacks this command of the README: %s", line)
		}
	}
	p := startProduction(t, func(*production) string { return "" })
	p.useIt()
	p.want(true, "", "goddard topic create greetings")
	clients := slices.DeleteFunc(commands[:i-1], func(line string) bool { return strings.HasPrefix(line, "goddard server") })
	var out string
	defer func() { t.Logf("the last output of the commands %q:\n%s", clients, out) }()
	testrun.Eventually(t, "the cluster delivers a message", func() bool {
		out, _ = shell(t, p.etc, nil, strings.Join(clients, "\n"))
		return slices.Contains(strings.Split(out, "\n"), "hello") && !strings.Contains(out, "plain text")
	})
}

func TestProtectionFlagInFileStopsTheStart(t *testing.T) {
	t.Parallel()
	for line, flag := range map[string]string{"auth=on": "--auth", "--auth": "--auth", "GODDARD_AUTH=yes": "--auth", "clusterKeyFile=k": "--cluster-key-file"} {
		file := filepath.Join(t.TempDir(), "goddard.conf")
		if err := os.WriteFile(file, []byte(line), 0o600); err != nil {
			t.Fatal(err)
		}
		p := startMachine(t, "127.0.0.1:0", nil, []string{"server", "-c", file, "--data", t.TempDir()})
		awaitOutput(t, "would be open: start it with "+flag, 1, []*process{p})
		_, exited := p.running()
		select {
		case <-exited:
		case <-time.After(maxWait):
			t.Fatalf("the server runs with %s", line)
		}
	}
}
