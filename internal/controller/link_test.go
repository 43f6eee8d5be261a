// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller

import (
	"context"
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// While a process ends, its port still accepts connections for a moment, and closes them. All controllers must notice the end soon after
// that. With a delay of takeOverDelay, two of them would start an election at the same time, and none would win.
func TestEndIsNoticedSoon(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var open []net.Conn
		ending, gone := false, false
		dial := func(context.Context, string) (net.Conn, error) {
			mu.Lock()
			defer mu.Unlock()
			if gone {
				return nil, syscall.ECONNREFUSED
			}
			near, far := net.Pipe()
			if open = append(open, far); ending {
				_ = far.Close()
			}
			return near, nil
		}
		client := remoting.NewClient(nil, dial, remoting.DefaultConfig())
		noticed := make(chan time.Time, 1)
		l := newLinks(client, func(string) { noticed <- time.Now() })
		defer client.Close()
		defer l.close()
		l.set(map[string]bool{"a": true})
		time.Sleep(time.Minute)
		mu.Lock()
		ending = true
		for _, c := range open {
			_ = c.Close()
		}
		mu.Unlock()
		time.Sleep(20 * time.Millisecond)
		mu.Lock()
		gone = true
		mu.Unlock()
		end := time.Now()
		if d := (<-noticed).Sub(end); d > takeOverDelay/2 {
			t.Errorf("the end was noticed after %v", d)
		}
	})
}
