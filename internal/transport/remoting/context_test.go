// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package remoting

import (
	"context"
	"testing"
	"time"
)

func TestContextEndsWithTheConnection(t *testing.T) {
	t.Parallel()
	contexts := make(chan context.Context, 1)
	addr, _ := serve(t, handlerFunc(func(x *Exchange) {
		contexts <- x.Clone().Context()
		echo(x)
	}), nil)
	p := dial(t, addr)
	p.send(request(t, 1, 1, Binary, "x"))
	p.read()
	ctx := <-contexts
	if ctx.Err() != nil {
		t.Fatal("ended while the connection lives")
	}
	child, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_ = p.Close()
	select {
	case <-child.Done():
	case <-time.After(patience):
		t.Fatal("did not end")
	}
	if ctx.Err() != context.Canceled || child.Err() != context.Canceled {
		t.Errorf("%v, child %v", ctx.Err(), child.Err())
	}
}
