// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package router

import (
	"context"

	"github.com/goddard-mq/goddard/internal/budget"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoMemory is the refusal of a request for which the memory budget has no room.
var ErrNoMemory = &protocol.Error{Code: protocol.SystemBusy, Remark: budget.Refusal}

// IsControl reports whether requests with a code bring no messages (remoting.ControlHandler).
func (r *Router) IsControl(code int32) bool {
	route := r.table.find(code)
	return route != nil && route.Access.Action != Pub
}

// reserveResponse adds to x.Memory what the handler has not reserved for a large response, and reports whether there was room. Responses to
// servers always pass, and others without messages may use the reserve. It waits only on a pool.
func reserveResponse(route *route, x *remoting.Exchange, size int, onPool bool) bool {
	action, lack := route.Access.Action, size-x.Memory.Used()
	if action == Internal || lack <= 0 || x.Memory.Grow(lack) || action != Sub && x.Memory.GrowControl(lack) {
		return true
	}
	if !onPool {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), remoting.MemoryWait)
	defer cancel()
	return x.Memory.Wait(ctx, size) == nil
}
