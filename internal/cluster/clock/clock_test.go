// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clock

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// server is a Clock with a machine that a script controls.
type server struct {
	offset, delay atomic.Int64 // of its machine time; of its responses
	cut           atomic.Bool
	clock         atomic.Pointer[Clock] // nil: it does not run
	stop          func()

	mu  sync.Mutex
	log strings.Builder
}

func (s *server) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(b)
}

func (s *server) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

func start(t *testing.T, all []server, i int) {
	s := &all[i]
	c := New(func() time.Time { return time.Now().Add(time.Duration(s.offset.Load())) })
	var addrs []string
	for other := range all {
		if other != i {
			addrs = append(addrs, strconv.Itoa(other))
		}
	}
	ask := func(ctx context.Context, addr string) (Reading, error) {
		peer := &all[addr[0]-'0']
		running := peer.clock.Load()
		if running == nil || s.cut.Load() || peer.cut.Load() {
			<-ctx.Done()
			return Reading{}, ctx.Err()
		}
		r := running.Read()
		r.Server = addr
		time.Sleep(time.Duration(peer.delay.Load()))
		return r, nil
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s.clock.Store(c)
	running.Go(func() {
		c.Run(ctx, Peers{Self: strconv.Itoa(i), Addrs: func() []string { return addrs }, Ask: ask}, slog.New(slog.NewTextHandler(s, nil)))
	})
	s.stop = func() { s.clock.Store(nil); cancel(); running.Wait() }
	t.Cleanup(s.stop)
}

// runScript runs steps of the form "VERB SERVERS [VALUE]". "shows" expects how far the agreed time is ahead of the right time.
func runScript(t *testing.T, servers int, script string) {
	all := make([]server, servers)
	for n, step := range strings.Split(script, ";") {
		words := append(strings.Fields(step), "", "")
		value, _ := time.ParseDuration(words[2])
		if words[0] == "wait" {
			time.Sleep(5 * time.Second)
		}
		for _, digit := range words[1] {
			s, got := &all[digit-'0'], value
			switch words[0] {
			case "start":
				start(t, all, int(digit-'0'))
			case "checked":
				<-s.clock.Load().Checked()
			case "stop":
				s.stop()
			case "set":
				s.offset.Store(int64(value))
			case "delay":
				s.delay.Store(int64(value))
			case "cut", "heal":
				s.cut.Store(words[0] == "cut")
			case "shows":
				got = time.Until(s.clock.Load().Now())
			case "offset":
				got = s.clock.Load().Offset()
			case "logs":
				if !strings.Contains(s.logged(), words[2]) {
					t.Errorf("step %d,%s: the log is %q", n, step, s.logged())
				}
			default:
				t.Fatalf("unknown step %q", step)
			}
			if got != value {
				t.Fatalf("step %d,%s: server %c has %s", n, step, digit, got)
			}
		}
		synctest.Wait()
	}
}

func TestAgreedTime(t *testing.T) {
	t.Parallel()
	const three = "start 012; wait; "
	for _, tt := range []struct {
		name    string
		servers int
		script  string
	}{
		{"one clock jumps ahead", 3, three + "set 0 1h; shows 0 0; wait; shows 012 0; offset 0 1h; offset 12 0; logs 0 wrong; set 0 0; wait; logs 0 again"},
		{"one clock jumps back", 3, three + "set 0 -1h; shows 0 0; wait; shows 012 0; offset 0 -1h"},
		{"one clock drifts in small steps", 3, three + "set 0 8ms; wait; set 0 16ms; wait; set 0 24ms; wait; shows 012 0"},
		{"a jump while the server is cut off", 3, three + "cut 0; set 0 1h; wait; shows 012 0; offset 0 1h"},
		{"a jump while another server is down", 3, three + "stop 2; set 0 -1h; wait; shows 01 0; offset 1 0"},
		{"most clocks jump", 3, three + "set 01 1h; wait; shows 012 1h; offset 2 -1h; logs 2 jumped; set 01 0; wait; shows 012 0"},
		{"all clocks differ", 3, "set 0 -5s; set 1 3s; set 2 1h; " + three + "shows 012 3s"},
		{"two of five are wrong", 5, "start 01234; wait; set 01 1h; wait; shows 01234 0"},
		{"two servers move only together", 2, "start 01; wait; set 0 1h; wait; shows 01 0; set 1 1h; wait; shows 01 1h"},
		{"a start with a wrong clock", 3, "start 12; wait; set 0 -200000h; start 0; checked 0; shows 012 0"},
		{"a start with a wrong clock beside one peer", 3, three + "stop 02; set 0 1h; start 0; checked 0; shows 01 0"},
		{"a start beside only the wrong clock", 3, three + "set 1 -1h; stop 02; start 0; wait; shows 01 0"},
		{"a tie at the start", 3, "set 0 1h; start 01; wait; shows 01 0; offset 01 0; logs 01 differ; start 2; wait; offset 0 1h"},
		{"slow responses move nothing", 3, "delay 12 1500ms; " + three + "shows 012 0; set 0 1h; wait; shows 012 0"},
		{"responses that take longer than a round count", 3, three + "delay 1 1500ms; stop 2; set 01 -1h; wait; logs 0 jumped"},
		{"a single server", 1, "start 0; wait; set 0 1h; shows 0 1h; wait; offset 0 0; logs 0 jumped; set 0 0; shows 0 0"},
	} {
		t.Run(tt.name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { runScript(t, tt.servers, tt.script) }) })
	}
}

// One clock at a time is wrong, while any server restarts or is cut off.
func TestOneWrongClockHasNoEffect(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		rng, script := rand.New(rand.NewPCG(seed, 0)), "start 012; wait"
		for range 20 {
			fault := []string{"; cut N; wait; shows 012 0; heal N", "; stop N; wait; start N; checked N", "; wait"}[rng.IntN(3)]
			script += fmt.Sprintf("; set 012 0; set %d %ds%s; shows 012 0", rng.IntN(3), rng.IntN(2e6)-1e6, strings.ReplaceAll(fault, "N", strconv.Itoa(rng.IntN(3))))
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { runScript(t, 3, script) }) })
	}
}
