// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/vsync"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// busyTime is how long operations and faults are begun.
	busyTime = 45 * time.Second
	// patience is how long anything may take. It covers busyTime, and then the longest timeouts of servers and clients.
	patience = 4 * time.Minute

	latency = virtual.Latency

	applicationHost = "127.77.1.1"
	operatorHost    = "127.77.1.2"
)

// everywhere is the target of operations on the whole cluster.
var everywhere admin.Target

// operatorKey signs the requests of the operator, and with access control those of the servers.
var operatorKey = signing.Credentials{AccessKey: "operator", SecretKey: "simulated-secret-key"}

// world is one run: machines, clients, and the model that judges them.
type world struct {
	grown    []grownTopic     // only the operator uses it
	numbered []*numberedTopic // only the operator and the last check use it

	*plan
	t       *testing.T
	ctx     context.Context // ends with the run, or at its first failure
	cancel  func()
	history *history
	model   *model

	probeRuns int // calls of startProbes

	network   *virtual.Site
	settings  map[string]string
	diskBytes int64         // of each disk; negative: unlimited
	headStart time.Duration // of the traffic, before operations and faults begin
	restored  bool          // the cluster is from a backup, which determines its groups
	keyDir    string        // on the real disk, with the files of the cluster key; "" if the cluster has none

	ca *protocol.CAStatus // is what clients trust in a cluster with a key; only the operator and the last check use it

	applications
	returning *returningMember // of the feature broadcast
	families  []*laneFamily
	steady    []*steadyMember // of the feature kafka-steady
	operator  *virtual.Process
	session   atomic.Pointer[admin.Conn]
	scripted  atomic.Pointer[func(*server, *node.Config)] // see configureNextStarts

	// Order of the locks: moving, faulting, mu.
	moving   vsync.Mutex // held while replicas are moved, or one has lost data: both at once could lose the last copy
	faulting vsync.Mutex // held during a fault, and by whoever else starts or stops a server

	mu       sync.Mutex
	members  []*server
	standby  []*server // of the site that clients do not use
	balanced []*server // if set, the load balancer sends clients to these servers, and not to the members
	machines int       // how many were ever added
}

func newWorld(t *testing.T, p *plan, h *history) *world {
	w := &world{
		plan: p, t: t, history: h, network: virtual.NewSite(), diskBytes: -1,
		settings: map[string]string{ // small files, so that a minute of traffic fills many
			"mappedFileSizeCommitLog": "65536", "maxMessageSize": "16384", "mappedFileSizeConsumeQueue": "2000", "mappedFileSizeTimerLog": "52000",
			"maxHashSlotNum": "100", "maxIndexNum": "1000", "preallocateBytes": "4096", "tailCacheBytes": "65536",
			"compressLogAfter":  "-1", // See the feature compressed.
			"messageDelayLevel": "1s 2s 3s 4s 5s 20s",
			"deleteWhen":        time.Now().Add(12 * time.Hour).Format("15"),
		},
	}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.model, w.operator = newModel(w.failf), w.network.Process(operatorHost)
	w.model.safe = p.isSafe()
	h.reader = w.readLog
	for _, f := range p.features {
		maps.Copy(w.settings, f.settings)
	}
	return w
}

func (w *world) run() {
	w.logf("-seed %d -only %s", w.seed, w.plan)
	go func() {
		for sleep.For(w.ctx, time.Second) {
			w.history.seconds.Add(1)
		}
	}()
	together(w.story)
	w.cancel()
	w.stopClients()
	for _, s := range slices.Concat(w.servers(), w.standby) {
		s.end()
	}
	if a := w.admin(); a != nil {
		_ = a.Close()
	}
	time.Sleep(patience) // synctest reports the goroutines that are left then
}

// story is the course of each run.
func (w *world) story() {
	for range w.shape.servers {
		w.addServer()
	}
	for _, f := range w.features {
		if f.prepare != nil {
			f.prepare(w)
		}
	}
	w.startCluster()
	for _, f := range w.features {
		if f.start != nil {
			f.start(w, w.random("start "+f.name))
		}
	}
	w.startClients()
	w.sleep(w.headStart)
	together(w.operate, w.injectFaults)
	w.awaitHealth()
	for _, f := range w.features {
		if f.disaster != nil {
			w.logf("disaster: %s", f.name)
			w.model.disturbed(func() { f.disaster(w, w.random("disaster "+f.name)) })
		}
	}
	w.logf("everything is repaired")
	w.finishProducers()
	w.eventually("all messages are consumed", func() error { return w.model.unconsumed(time.Now().Add(time.Hour)) })
	w.audit()
	for _, f := range w.features {
		if f.check != nil {
			f.check(w)
		}
	}
	w.judgeStatus()
	w.judgeTraces()
	w.logf("passed: %s", w.model.summary())
}

// startCluster starts all servers as a new cluster.
func (w *world) startCluster() {
	for _, s := range w.servers() {
		if len(w.servers()) > 1 || w.shape.groups > 1 {
			s.join = addrsOf(w.servers())
		}
		s.start()
	}
	w.connectOperator()
	w.awaitHealth()
}

// connectOperator gives the operator the addresses of the present servers.
func (w *world) connectOperator() {
	a, err := admin.New(admin.Config{NameServers: w.nameServers(), Dial: w.operatorDialer(), Credentials: operatorKey, Patience: time.Second, Notice: func(text string) {
		w.model.locked(func() { w.model.notices = append(w.model.notices, text) })
		w.logf("notice: %s", text)
	}})
	w.must(err)
	if old := w.session.Swap(a); old != nil {
		_ = old.Close()
	}
}

func (w *world) admin() *admin.Conn { return w.session.Load() }

// schedule yields features in random order and with random pauses: each at least once, and then until busyTime is over.
func (w *world) schedule(rng *rand.Rand, wanted func(*feature) bool) iter.Seq[*feature] {
	list := slices.DeleteFunc(slices.Clone(w.features), func(f *feature) bool { return !wanted(f) })
	rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return func(yield func(*feature) bool) {
		for i, end := 0, time.Now().Add(busyTime); i < len(list) || !passed(end); i++ {
			w.sleep(upTo(rng, 6*time.Second))
			if len(list) > 0 && !yield(list[i%len(list)]) {
				return
			}
		}
	}
}

func (w *world) operate() {
	rng := w.random("operations")
	for f := range w.schedule(w.random("order of operations"), func(f *feature) bool { return f.operation != nil }) {
		f.operation(w, rng)
		w.verifyFacts()
		w.checkCompleteMaster()
		w.checkNewQueues()
	}
}

func (w *world) injectFaults() {
	rng := w.random("faults")
	for f := range w.schedule(w.random("order of faults"), func(f *feature) bool { return f.fault != nil }) {
		if f.outside {
			f.fault(w, rng)
		} else {
			w.inject(func() { f.fault(w, rng) })
		}
	}
}

// inject runs a fault when no other one runs.
func (w *world) inject(fault func()) {
	w.faulting.Lock()
	defer w.faulting.Unlock()
	w.model.disturbed(fault)
}

// together runs functions in goroutines of their own, and waits for them.
func together(functions ...func()) {
	var running sync.WaitGroup
	for _, f := range functions {
		running.Go(f)
	}
	running.Wait()
}

// failf reports the first failure, and ends the run.
func (w *world) failf(format string, args ...any) {
	if w.ctx.Err() == nil {
		w.cancel()
		w.logf("FAILURE: "+format, args...)
		w.t.Errorf(format, args...)
	}
}

// must ends the run and the calling goroutine if there is an error.
func (w *world) must(err error) {
	if err != nil {
		w.failf("%v", err)
		runtime.Goexit()
	}
}

// sleep lets time pass. If the run ends meanwhile, so does the calling goroutine.
func (w *world) sleep(d time.Duration) {
	sleep.For(w.ctx, d)
	w.must(w.ctx.Err())
}

// eventually repeats try until it succeeds. The run fails if that takes longer than patience.
func (w *world) eventually(what string, try func() error) {
	for end := time.Now().Add(patience); ; w.sleep(time.Second) {
		err := try()
		if err == nil {
			return
		}
		if passed(end) {
			w.must(fmt.Errorf("timed out: %s: %w", what, err))
		}
	}
}

// do is eventually for a command of the operator, who repeats it until it reports success. The history has each result.
func (w *world) do(what string, command func() error) {
	w.logf("%s ...", what)
	last := ""
	w.eventually(what, func() error {
		err := command()
		if err != nil && err.Error() != last {
			last = err.Error()
			w.logf("%s: %.300s", what, last)
		}
		return err
	})
	w.logf("%s: done", what)
}

// heeding returns a command that also fails if it gives the operator a notice with a text.
func (w *world) heeding(text string, command func() error) func() error {
	return func() error {
		w.model.locked(func() { w.model.notices = nil })
		w.connectOperator() // a connection gives some notices only once
		err := command()
		w.model.locked(func() {
			if err == nil && strings.Contains(strings.Join(w.model.notices, "\n"), text) && len(w.model.notices) > 0 {
				err = errors.New("there was a notice")
			}
		})
		return err
	}
}

// doEverywhere is do for a command that leaves out brokers that do not run, and says so. Other notices name no broker.
func (w *world) doEverywhere(what string, command func() error) {
	w.do(what, w.heeding("broker", command))
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && !time.Now().Before(deadline) }

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

// errOf drops the result of a call.
func errOf[T any](_ T, err error) error { return err }
