// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"context"
	"fmt"
	"net"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// JavaAuth is one of these requests.
type JavaAuth struct {
	Code   int32
	Fields map[string]string // empty ones are left out
	Body   any               // may be nil
}

func (q *JavaAuth) command() *remoting.Command {
	req := &remoting.Command{Code: q.Code}
	for name, value := range q.Fields {
		if value != "" {
			req.Fields.Add(name, value)
		}
	}
	return req
}

// authBrokers returns the brokers of a target. An address is used as it is: the broker may belong to other name servers.
func authBrokers(ctx context.Context, a *admin.Conn, t admin.Target, withSlaves bool) ([]admin.Broker, error) {
	if _, _, err := net.SplitHostPort(t.Broker); err == nil {
		return []admin.Broker{{Name: "broker", Addr: t.Broker}}, nil
	}
	masters, err := a.Readable(ctx, t)
	if err != nil || !withSlaves {
		return masters, err
	}
	return allBrokers(ctx, a, t)
}

// ChangeJavaAuth sends a change to all brokers of a target, one after the other, and returns those that have made it.
func ChangeJavaAuth(ctx context.Context, a *admin.Conn, t admin.Target, q JavaAuth) (done []admin.Broker, err error) {
	brokers, err := authBrokers(ctx, a, t, true)
	if err != nil {
		return nil, err
	}
	failure := &admin.PartialError{Op: protocol.CodeName(q.Code)}
	for _, b := range brokers {
		if _, err := userrequest.Ask[any](ctx, a, b, q.command(), q.Body); err != nil {
			failure.Failed, failure.Errs = append(failure.Failed, b.String()), append(failure.Errs, err)
			continue
		}
		done, failure.Done = append(done, b), append(failure.Done, b.String())
	}
	if len(failure.Failed) > 0 {
		return done, failure
	}
	return done, nil
}

// ReadJavaAuth sends a query to the masters of a target, and calls f with each result. It is the zero value if the broker has found nothing.
func ReadJavaAuth[T any](ctx context.Context, a *admin.Conn, t admin.Target, q JavaAuth, f func(admin.Broker, T)) error {
	brokers, err := authBrokers(ctx, a, t, false)
	if err != nil {
		return err
	}
	for _, b := range brokers {
		result, err := userrequest.Ask[T](ctx, a, b, q.command(), nil)
		if err != nil {
			return fmt.Errorf("%s: %w", b, err)
		}
		f(b, result)
	}
	return nil
}
