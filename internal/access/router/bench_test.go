// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// BenchmarkInline measures the router with an inline handler. There is no connection, so the response is dropped.
func BenchmarkInline(b *testing.B) {
	r := declared(Config{Observer: new(nopObserver)}, []Route{{Code: 310, Handle: func(x *remoting.Exchange) (*remoting.Command, error) {
		return x.Response(), nil
	}}})
	x := &remoting.Exchange{Request: remoting.Command{Code: 310}}
	b.ReportAllocs()
	for b.Loop() {
		r.ServeCommand(x)
	}
}

// nopObserver does nothing.
type nopObserver struct{}

func (b *nopObserver) Route(int32, string, string) remoting.Observer { return b }
func (b *nopObserver) Answered(*remoting.Command, remoting.Answer)   {}
