// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/environ"
	"github.com/goddard-mq/goddard/internal/testcluster/testenv"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// soloServer is a server in virtual time, with its clients. Its files are real, because a restore writes only such files.
type soloServer struct {
	t       *testing.T
	site    *virtual.Site
	number  int // of its host
	clients *virtual.Process
	stop    func()
}

func startSolo(t *testing.T, flags ...string) *soloServer {
	site := virtual.NewSite()
	none := &soloServer{t: t, site: site, clients: site.Process("10.7.2.1")}
	return none.next(t.TempDir(), flags...)
}

func (s *soloServer) host() string { return testsite.Host(s.number) }

// next starts a further server on the same network.
func (s *soloServer) next(data string, flags ...string) *soloServer {
	n := &soloServer{t: s.t, site: s.site, number: s.number + 1, clients: s.clients}
	env := s.site.Env(s.site.Process(n.host()))
	env.Disk = testenv.Unsynced
	env.Boot = environ.NewBoot()
	ctx, cancel := context.WithCancel(cli.WithEnv(context.Background(), env))
	args := strings.Fields("server --auth=off --console=false --log-level warn --set mappedFileSizeCommitLog=16777216")
	args = slices.Concat(args, []string{"--listen", n.host(), "--data", data}, flags)
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		cli.Run(ctx, args, nil, s.t.Output(), s.t.Output())
	}()
	n.stop = func() {
		cancel()
		<-exited
	}
	s.t.Cleanup(n.stop)
	time.Sleep(5 * time.Second)
	return n
}

// restored replaces the server with one that starts from a new backup. edit may change the restored files.
func (s *soloServer) restored(edit func(data string)) *soloServer {
	s.t.Helper()
	url := "file://" + s.t.TempDir()
	data := s.t.TempDir()
	s.do("backup create " + url)
	s.stop()
	if out, code := s.try("", "backup", "restore", url, "--data", data); code != exitOK {
		s.t.Fatalf("the restore has failed: %s", out)
	}
	if edit != nil {
		edit(data)
	}
	return s.next(data)
}

// try runs a command. It returns the standard output, and after a failure also the errors.
func (s *soloServer) try(input string, args ...string) (output string, code int) {
	var out, errOut strings.Builder
	code = cli.Run(cli.WithEnv(s.t.Context(), s.site.Env(s.clients)), args, strings.NewReader(input), &out, &errOut)
	if code != exitOK {
		return out.String() + errOut.String(), code
	}
	return out.String(), code
}

// says runs a command at the server, and checks its exit code and a part of its output.
func (s *soloServer) says(line string, code int, text string) string {
	s.t.Helper()
	out, got := s.try("", strings.Fields(line+" -n "+s.host())...)
	if got != code || !strings.Contains(out, text) {
		s.t.Fatalf("%s: exit code %d and %q, want %d and %q", line, got, out, code, text)
	}
	return out
}

func (s *soloServer) do(line string) string {
	s.t.Helper()
	return s.says(line, exitOK, "")
}

func (s *soloServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *soloServer) options() client.Option {
	return client.Options(client.NameServers(s.host()+":9876"), client.Dialer(s.clients.Dial), client.Logger(slog.New(slog.DiscardHandler)))
}

// pullUntil runs a consumer of the topic orders until its handler has been called n times, and its offsets are committed.
func (s *soloServer) pullUntil(n int, group string, result error, options ...client.ConsumerOption) {
	s.t.Helper()
	calls := make(chan struct{}, 100)
	handle := func(context.Context, *client.Received) error {
		calls <- struct{}{}
		return result
	}
	options = append(options, s.options(), client.StartAt(client.Beginning()), client.Subscribe("orders", client.Tags("*"), handle))
	c, err := client.NewConsumer(group, options...)
	s.must(err)
	ctx, cancel := context.WithCancel(s.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx) }()
	defer func() {
		cancel()
		<-ended
		_ = c.Close()
	}()
	testrun.Eventually(s.t, "the group has consumed", func() bool { return len(calls) >= n })
	time.Sleep(10 * time.Second)
}

// popper is a member of a group that pops the topic orders.
type popper struct {
	s    *soloServer
	c    *client.SimpleConsumer
	held []*client.Received // are not acknowledged yet
}

func (s *soloServer) popper(group string, options ...client.SimpleConsumerOption) *popper {
	s.t.Helper()
	options = append(options, s.options(), client.StartAt(client.Beginning()), client.PullHold(time.Second))
	c, err := client.NewSimpleConsumer(group, "orders", options...)
	s.must(err)
	s.t.Cleanup(func() { _ = c.Close() })
	return &popper{s: s, c: c}
}

// gets receives for a few seconds, and checks the bodies.
func (p *popper) gets(want string) *popper {
	p.s.t.Helper()
	ctx, cancel := context.WithTimeout(p.s.t.Context(), 5*time.Second)
	defer cancel()
	var bodies []string
	for ctx.Err() == nil {
		batch, err := p.c.Receive(ctx, 32, time.Hour)
		if deadline, _ := ctx.Deadline(); time.Now().Before(deadline) {
			p.s.must(err)
		}
		for _, m := range batch {
			bodies = append(bodies, string(m.Body))
		}
		p.held = append(p.held, batch...)
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(2 * time.Second) // The last request ends at the broker too.
	if got := strings.Join(bodies, " "); got != want {
		p.s.t.Fatalf("the member gets %q, want %q", got, want)
	}
	return p
}

func (p *popper) acks() *popper {
	p.s.t.Helper()
	for _, m := range p.held {
		p.s.must(p.c.Ack(p.s.t.Context(), m))
	}
	p.held = nil
	return p
}
