// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
)

// wire is a client's connection to a server.
type wire struct {
	t             testing.TB
	c             *remoting.Conn
	notifications chan *remoting.Command // requests from the server
}

// ServeCommand receives a request from the server. None of these requests needs a response.
func (w *wire) ServeCommand(x *remoting.Exchange) {
	select {
	case w.notifications <- x.Request.Clone():
	default: // no test reads them
	}
}

// form is the serialization of headers.
type form = remoting.Serializer

// dial opens a new connection, which is closed when the test ends.
func dial(t testing.TB, addr string) *wire {
	t.Helper()
	return dialForm(t, addr, remoting.JSON)
}

func dialForm(t testing.TB, addr string, f form) *wire {
	t.Helper()
	w, err := tryDial(t, addr, f)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func tryDial(t testing.TB, addr string, f form) (*wire, error) {
	w := &wire{t: t, notifications: make(chan *remoting.Command, 1024)}
	cfg := remoting.DefaultConfig()
	cfg.Serializer, cfg.Language = f, remoting.LanguageGo
	cfg.IdleTimeout = time.Hour // A wire does not reconnect, and may be idle for minutes on a busy machine.
	client := remoting.NewClient(w, testport.Dialer(t), cfg)
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	defer cancel()
	var err error
	if w.c, err = client.Conn(ctx, addr); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	t.Cleanup(func() { _ = client.Close() })
	return w, nil
}

// tryCall sends a request and returns the response.
func (w *wire) tryCall(req *remoting.Command) (*remoting.Command, error) {
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	defer cancel()
	return w.c.Call(ctx, req)
}

// call sends a request and returns the response. The test fails without one. h is a header.Encoder, a tagged struct or
// nil.
func (w *wire) call(code int32, h any, body []byte) *remoting.Command {
	w.t.Helper()
	answer, err := w.tryCall(request(code, h, body))
	if err != nil {
		w.t.Fatalf("request %d: %v", code, err)
	}
	return answer
}

// must is like call, but the test also fails if the response code is not success.
func (w *wire) must(code int32, h any, body []byte) *remoting.Command {
	w.t.Helper()
	answer := w.call(code, h, body)
	if answer.Code != 0 {
		w.t.Fatalf("request %d: code %d: %s", code, answer.Code, answer.Remark)
	}
	return answer
}

func request(code int32, h any, body []byte) *remoting.Command {
	req := &remoting.Command{Code: code, Body: body}
	switch h := h.(type) {
	case nil:
	case header.Encoder:
		req.Header = h
	default:
		req.Header = header.Of(h)
	}
	return req
}

// close closes the connection and waits until it is closed.
func (w *wire) close() {
	_ = w.c.Close()
	<-w.c.Done()
}
