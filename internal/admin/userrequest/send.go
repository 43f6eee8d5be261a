// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package userrequest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Ask sends a request about users to a broker. body may be nil. An empty response leaves the result at its zero value.
func Ask[T any](ctx context.Context, a *admin.Conn, b admin.Broker, req *remoting.Command, body any) (result T, err error) {
	if body != nil {
		if req.Body, err = json.Marshal(body); err != nil {
			return result, err
		}
	}
	resp, err := a.Ask(ctx, b.Addr, req)
	if err == nil && len(resp.Body) > 0 {
		err = json.Unmarshal(resp.Body, &result)
	}
	return result, err
}

// AskAny asks the brokers of a target until one of them answers.
func AskAny[T any](ctx context.Context, a *admin.Conn, t admin.Target, code int32, body any) (result T, err error) {
	brokers, err := a.Readable(ctx, t)
	for _, b := range brokers {
		if result, err = Ask[T](ctx, a, b, &remoting.Command{Code: code}, body); err == nil {
			return result, nil
		}
		if err = fmt.Errorf("%s: %w", b, err); IsRefusal(err) {
			break
		}
	}
	return result, err
}

// IsRefusal reports whether a broker has answered with an error that other brokers would repeat.
func IsRefusal(err error) bool {
	return admin.IsCode(err, protocol.NoPermission) || admin.IsCode(err, protocol.InvalidParameter)
}

// Change makes a change at one broker if the cluster shares its users, otherwise at all masters of the target.
// The argument deletes must be true if the command deletes a user.
func Change[U any](
	ctx context.Context, a *admin.Conn, t admin.Target, command any, deletes bool,
) (out Outcome[U], err error) {
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return out, err
	}
	var faults []error
	if absent := a.Absent(t); len(absent) > 0 {
		faults = append(faults, &admin.AbsentError{Groups: absent})
	}
	var notDeleted error
	var done []string
	for _, b := range brokers {
		one, err := Ask[Outcome[U]](ctx, a, b, &remoting.Command{Code: protocol.ChangeUser}, command)
		switch {
		case err == nil && one.Shared:
			return one, nil
		case err == nil:
			one.SecretSet = one.SecretSet || out.SecretSet
			out, done = one, append(done, b.String())
		case deletes && admin.IsCode(err, protocol.InvalidParameter) && (len(done) > 0 || !a.Shared()):
			// An earlier run may have deleted the user here, or another broker of the same server has just done so.
			notDeleted = err
		case len(done) == 0 && (IsRefusal(err) || admin.IsCode(err, protocol.ServiceNotAvailable)):
			return out, err
		default:
			faults = append(faults, fmt.Errorf("%s: %w", b, err))
		}
	}
	if len(done) == 0 {
		faults = append(faults, notDeleted)
	}
	if len(faults) > 0 && len(done) > 0 {
		faults = append(faults, fmt.Errorf("the change was made at %s only: repeat it with --broker for the others",
			strings.Join(done, ", ")))
	}
	return out, errors.Join(faults...)
}
