// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package cluster

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/cli/provision"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var (
	scaleServers = flag.Int("servers", 0, "number of servers and of broker groups in TestScale, at least 6")
	scaleTopics  = flag.Int("topics", 100, "number of topics in TestScale")
)

const (
	// singleTopics is the number of topics that TestScale creates one by one, after all the others.
	singleTopics = 10
	// idleTime is how long TestScale measures the cluster without clients.
	idleTime = 5 * time.Second
)

// TestScale runs a large cluster in three racks, with one broker group for each server. It creates many topics, and
// sends to all broker groups while it loses a server and then a rack. With -v, it prints sizes and costs.
func TestScale(t *testing.T) {
	if *scaleServers == 0 {
		t.Skip("needs -servers")
	}
	if *scaleServers < 6 || *scaleTopics < *scaleServers+singleTopics {
		t.Fatalf("want at least 6 servers, and %d more topics than servers", singleTopics)
	}
	p, err := newPlan(1, split("three-racks,http,listener"), nil, true)
	if err != nil {
		t.Fatal(err)
	}
	p.shape.servers = *scaleServers
	p.shape.groups = *scaleServers
	p.follow(t, nil, func(w *world) { (&scaleRun{world: w}).run(*scaleTopics) })
}

// scaleRun is the state of TestScale.
type scaleRun struct {
	*world
	topics   []string
	producer *client.Producer
	queues   map[string]client.Queue // It has one queue of each broker group, by the name of the group.
}

func (r *scaleRun) run(topics int) {
	r.t.Logf("%d servers have formed a cluster after %s of virtual time, with %s of CPU time", r.shape.servers, clock(time.Now()), cpuTime())
	r.step("idle without topics", func() { r.sleep(idleTime) })
	for i := range topics {
		r.topics = append(r.topics, fmt.Sprintf("topic-%05d", i))
	}
	bulk, single := r.topics[:topics-singleTopics], r.topics[topics-singleTopics:]
	r.step(fmt.Sprintf("apply %d topics", len(bulk)), func() { r.applyTopics(bulk) })
	r.step(fmt.Sprintf("create %d topics", len(single)), func() {
		for _, name := range single {
			r.must(errOf(topicadmin.CreateTopic(r.ctx, r.admin(), everywhere, protocol.NewTopicConfig(name))))
		}
	})
	r.step("idle with topics", func() { r.sleep(idleTime) })
	r.reportSizes()

	r.step("send to all broker groups", func() {
		r.startProducer()
		r.sendToAll()
	})
	defer func() { _ = r.producer.Close() }()
	r.reportConnections()

	// The first server stays, because the producer uses its listener, and the reports use its metrics.
	r.lose("a server", r.servers()[1:2])
	r.lose("a rack", r.inRack(r.servers()[2].rack))
	r.step("read all messages", func() {
		for _, t := range r.allTopics() {
			r.must(r.auditTopic(t))
		}
	})
	r.step("status", r.judgeStatus)
	r.t.Logf("passed: %s", r.model.summary())
}

// applyTopics creates topics in one change, as 'goddard cluster apply' does.
func (r *scaleRun) applyTopics(names []string) {
	text := []byte("topics:\n")
	for _, name := range names {
		text = fmt.Appendf(text, "  - {name: %s, queues: 8}\n", name)
	}
	file, err := definitions.Parse(text)
	r.must(err)
	job := provision.Job{File: file, Conn: r.admin(), Target: everywhere, Logger: r.history.logger(r.operator)}
	r.must(job.Run(r.ctx))
	last := &protocol.RouteRequest{Topic: names[len(names)-1], AcceptStandardJSONOnly: true}
	for _, addr := range r.nameServers() {
		r.eventually(addr+" has the route of "+last.Topic, func() error {
			return errOf(r.admin().Ask(r.ctx, addr, &remoting.Command{Code: protocol.GetRouteInfoByTopic, Header: header.Of(last)}))
		})
	}
}

// startProducer connects a producer to one listener, and chooses a queue in each broker group.
func (r *scaleRun) startProducer() {
	var err error
	r.producer, err = client.NewProducer(r.clientOptionsFor(r.clientAddrs()[:1]), client.Dialer(r.dialAsProducer))
	r.must(err)
	r.queues = map[string]client.Queue{}
	for _, name := range r.topics {
		queues, err := r.producer.Queues(r.ctx, name)
		r.must(err)
		r.model.addTopic(topic{name: name})
		for _, q := range queues {
			r.queues[q.Broker] = q
		}
		if len(r.queues) == r.shape.groups {
			return
		}
	}
	r.must(fmt.Errorf("only %d of %d broker groups have topics", len(r.queues), r.shape.groups))
}

// sendToAll sends to each broker group until it has acknowledged a message.
func (r *scaleRun) sendToAll() {
	var senders []func()
	for _, q := range r.queues {
		senders = append(senders, func() {
			r.eventually("send to "+q.Broker, func() error {
				m := r.model.newMessage(r.model.topics[q.Topic], "", 0)
				result, err := r.producer.SendTo(r.ctx, q, m.forSDK())
				if err == nil {
					r.model.stored(m, result.Queue, result.Offset)
				}
				return err
			})
		})
	}
	together(senders...)
	r.must(r.ctx.Err())
}

// lose kills servers, checks that all broker groups accept messages again in time, and starts the servers again.
func (r *scaleRun) lose(what string, victims []*server) {
	r.inject(func() {
		took := r.step("lose "+what+", and send to all broker groups", func() {
			for _, s := range victims {
				s.kill()
			}
			r.sendToAll()
		})
		if took > recoveryTime {
			r.must(fmt.Errorf("all broker groups accept messages only %s after the loss of %s", took, what))
		}
		r.step("bring it back", func() {
			for _, s := range victims {
				s.start()
			}
			r.awaitHealth()
			r.sendToAll()
		})
	})
}

// step runs a function, prints its costs, and returns the virtual time that it took.
func (r *scaleRun) step(name string, f func()) time.Duration {
	r.logf("%s ...", name)
	registrations := r.registrations()
	sent, cpu, began := r.network.SentBytes.Load(), cpuTime(), time.Now()
	f()
	took := time.Since(began)
	sent = r.network.SentBytes.Load() - sent
	cpu = cpuTime() - cpu
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	r.t.Logf("%s: %s of virtual time, %s of CPU time, %d KB sent, %d registrations at one name server, %d MiB of memory",
		name, took.Round(time.Millisecond), cpu, sent/1000, r.registrations()-registrations, memory.Sys>>20)
	return took
}

var registrationsMetric = regexp.MustCompile(`(?m)^goddard_nameserver_registrations_total\{.*result="ok".*\} (\S+)$`)

// registrations returns the number of registrations that the first name server has accepted.
func (r *scaleRun) registrations() int {
	transport := &http.Transport{DialContext: r.operator.DialContext, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport}).Get("http://" + r.servers()[0].Host + httpPort + "/metrics")
	r.must(err)
	defer func() { _ = response.Body.Close() }()
	page, err := io.ReadAll(response.Body)
	r.must(err)
	found := registrationsMetric.FindSubmatch(page)
	if found == nil {
		r.must(errors.New("the metrics count no registrations"))
	}
	count, err := strconv.ParseFloat(string(found[1]), 64)
	r.must(err)
	return int(count)
}

// cpuTime returns the processor time that the test has used.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Round(10 * time.Millisecond)
}

// reportSizes prints the sizes of the metadata and of what name servers send to clients.
func (r *scaleRun) reportSizes() {
	stored, err := metadata.ReadCopy(r.servers()[0].Disk, filepath.Join(dataDir, "metadata"))
	r.must(err)
	entries, err := json.Marshal(stored.Dump())
	r.must(err)
	r.t.Logf("metadata: %d bytes of %d, with %d topics", len(entries), metadata.MaxTable, len(stored.List(metadata.Topics)))

	route, err := r.admin().TopicRoute(r.ctx, r.topics[0])
	r.must(err)
	brokers, err := r.admin().Clusters(r.ctx)
	r.must(err)
	r.t.Logf("route of a topic: %d bytes, with %d broker groups", len(javajson.Marshal(route, javajson.Standard)), len(route.QueueDatas))
	r.t.Logf("list of all brokers: %d bytes", len(javajson.Marshal(brokers, javajson.Standard)))
	r.reportConnections()
}

// reportConnections prints the connections among the servers, including those of a server to itself.
func (r *scaleRun) reportConnections() {
	sockets := map[string]int{} // It has the host of each server.
	for _, s := range r.servers() {
		sockets[s.Host] = 0
	}
	total := r.network.Connections(func(from, to string) bool {
		_, fromServer := sockets[from]
		_, toServer := sockets[to]
		if fromServer && toServer {
			sockets[from]++
			sockets[to]++
		}
		return fromServer && toServer
	})
	counts := slices.Sorted(maps.Values(sockets))
	r.t.Logf("connections among the servers: %d; sockets of a server: %d in the median, %d at most; goroutines of a server: %d",
		total, counts[len(counts)/2], counts[len(counts)-1], runtime.NumGoroutine()/len(counts))
}
