// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// Clients and servers close connections at random moments, while calls follow each other or overlap. Each call gets its own response or an
// error, and a request that was "not sent" was not executed.
func TestRandomCloses(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	executed := map[string]int{}
	addr, _ := serve(t, handlerFunc(func(x *Exchange) {
		mu.Lock()
		executed[string(x.Request.Body)]++
		mu.Unlock()
		resp := &Command{Body: x.Request.Clone().Body}
		switch reply := x.ReplyTo(); rand.IntN(200) {
		case 0:
			_ = x.Conn.Close()
		case 1:
			reply.Send(resp)
			_ = x.Conn.Close()
		case 2, 3, 4, 5, 6, 7, 8, 9:
			time.AfterFunc(time.Duration(rand.IntN(2000))*time.Microsecond, func() { reply.Send(resp) })
		default:
			reply.Send(resp)
		}
	}), nil)
	cl := NewClient(nil, nil, Config{callGap: 50 * time.Millisecond})
	defer func() { _ = cl.Close() }()
	var notSent, closed, ended, paused int
	call := func(id string) {
		ctx, cancel := bounded(t), context.CancelFunc(func() {})
		limited := rand.IntN(20) == 0
		if limited {
			ctx, cancel = context.WithTimeout(ctx, time.Duration(rand.IntN(1000))*time.Microsecond)
		}
		defer cancel()
		conn, err := cl.Conn(ctx, addr)
		if err != nil {
			if !limited {
				t.Errorf("connect: %v", err)
			}
			return
		}
		if rand.IntN(500) == 0 {
			time.AfterFunc(time.Duration(rand.IntN(100))*time.Microsecond, func() { _ = conn.Close() })
		}
		inPause := conn.turn.paused.Load()
		resp, err := conn.Call(ctx, &Command{Body: []byte(id)})
		mu.Lock()
		defer mu.Unlock()
		if inPause {
			paused++
		}
		switch {
		case err == nil && string(resp.Body) != id:
			t.Errorf("call %s got the response %q", id, resp.Body)
		case err == nil:
		case errors.Is(err, ErrNotSent):
			notSent++
			if executed[id] > 0 {
				t.Errorf("call %s was executed: %v", id, err)
			}
		case errors.Is(err, ErrClosed):
			closed++
		case limited && errors.Is(err, context.DeadlineExceeded):
			ended++
		default:
			t.Errorf("call %s: %v", id, err)
		}
	}
	for round := range testrun.Size(4, 20) {
		var callers sync.WaitGroup
		for i := range []int{1, 2, 1, 8}[round%4] {
			callers.Go(func() {
				for n := range 200 {
					call(fmt.Sprint(round, " ", i, " ", n))
				}
			})
		}
		callers.Wait()
	}
	t.Logf("%d calls began in a pause; %d were not sent, %d connections closed during a call, %d calls ended early", paused, notSent, closed, ended)
}
