// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// site is one server or a cluster with Kafka endpoints, in virtual time.
type site struct {
	*testsite.Site
	t       *testing.T
	process *virtual.Process // is the machine of the clients and the commands
}

var serverArgs = []string{"server", "--kafka-listen", ":9092", "--set", "mappedFileSizeCommitLog=16777216"}

func newSite(t *testing.T) *site {
	if !hasVirtualLocks {
		t.Fatal("these tests need -tags testall,synctests")
	}
	s := &site{Site: testsite.New(t), t: t}
	s.process = s.Process("10.7.2.1")
	return s
}

// single starts one server with further flags.
func single(t *testing.T, args ...string) *site {
	s := newSite(t)
	server := s.Start(slices.Concat(serverArgs, args)...)
	testrun.Eventually(t, "the server is ready", func() bool { return server.Printed(":9092") })
	return s
}

// cluster starts three servers with three broker groups, each with three replicas.
func cluster(t *testing.T, args ...string) *site {
	s := newSite(t)
	s.StartCluster(3, slices.Concat(serverArgs, []string{"--replicas", "3"}, args)...)
	return s
}

// try runs a command with an input, and returns its output and its exit code.
func (s *site) try(input string, args ...string) (output string, code int) {
	var out, errors bytes.Buffer
	args = slices.Concat(args, []string{"-n", strings.Join(s.NameServers()[:min(3, len(s.Servers))], ";")})
	ctx := cli.WithEnv(s.t.Context(), s.Env(s.process))
	if code = cli.Run(ctx, args, strings.NewReader(input), &out, &errors); code != 0 {
		return out.String() + errors.String(), code
	}
	return out.String(), 0
}

// run runs a command that must succeed. Spaces separate the arguments in line.
func (s *site) run(line string, more ...string) string {
	s.t.Helper()
	output, code := s.try("", append(strings.Fields(line), more...)...)
	if code != 0 {
		s.t.Fatalf("%s: exit code %d: %s", line, code, output)
	}
	return output
}

// client returns a client that knows all servers. It is closed when the test ends.
func (s *site) client(opts ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	var seeds []string
	for _, server := range s.Servers {
		seeds = append(seeds, server.Host+":9092")
	}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second) // The client's own dialer has this limit.
		defer cancel()
		return s.process.DialContext(ctx, network, addr)
	}
	usual := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(dial), kgo.FetchMaxWait(500 * time.Millisecond)}
	c, err := kgo.NewClient(append(usual, opts...)...)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(c.Close)
	return c
}

// produce sends records to the partitions that they name, and waits for their acknowledgements.
func (s *site) produce(records ...*kgo.Record) {
	s.t.Helper()
	c := s.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(8<<20))
	defer c.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), testrun.Patience)
	defer cancel()
	if err := c.ProduceSync(ctx, records...).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
}

// poll returns at least n records from a client.
func (s *site) poll(c *kgo.Client, n int) (got []*kgo.Record) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*testrun.Patience)
	defer cancel()
	for len(got) < n {
		fetches := c.PollFetches(ctx)
		if got = append(got, fetches.Records()...); ctx.Err() != nil {
			s.t.Fatalf("got %d of %d records: %v", len(got), n, fetches.Errors())
		}
	}
	return got
}

// read returns at least n records from the start of a topic, without a group.
func (s *site) read(topic string, n int) []*kgo.Record {
	s.t.Helper()
	c := s.client(kgo.ConsumeTopics(topic))
	defer c.Close()
	return s.poll(c, n)
}

// wire is a connection that sends exactly the requests of a test, and repeats none.
type wire struct {
	net.Conn
	t *testing.T
}

// dial connects to the endpoint of the server with an index.
func (s *site) dial(server int) wire {
	s.t.Helper()
	conn, err := s.process.Dial(s.t.Context(), testsite.Host(server)+":9092")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	return wire{conn, s.t}
}

// try sends a request in the version that it has. The error means that the server has closed the connection.
func (w wire) try(req kmsg.Request) (kmsg.Response, error) {
	if _, err := w.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, req, 1)); err != nil {
		return nil, err
	}
	return w.receive(req)
}

// receive reads the response to a request.
func (w wire) receive(req kmsg.Request) (kmsg.Response, error) {
	var size uint32
	if err := binary.Read(w, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(w, frame); err != nil {
		return nil, err
	}
	resp, body := req.ResponseKind(), frame[4:]
	if resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16() {
		body = body[1:]
	}
	return resp, resp.ReadFrom(body)
}

// ask sends a request in the version that it has, and returns the response.
func ask[Resp kmsg.Response](w wire, req kmsg.Request) Resp {
	w.t.Helper()
	resp, err := w.try(req)
	if err != nil {
		w.t.Fatalf("%s: %v", kmsg.NameForKey(req.Key()), err)
	}
	return resp.(Resp)
}

// wantCode fails the test unless an error code is that of want. A nil want stands for success.
func wantCode(t *testing.T, what string, code int16, want *kerr.Error) {
	t.Helper()
	if got := kerr.TypedErrorForCode(code); got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}
