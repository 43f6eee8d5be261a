// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

import (
	"strconv"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forwardedSuspend is how long the master may hold a forwarded pull, in milliseconds. It is well below forwardTimeout.
// Goddard's masters also apply this limit themselves.
const forwardedSuspend = 1000

func isPull(code int32) bool { return code == protocol.PullMessage || code == protocol.LitePullMessage }

// shortenPull limits the time for which the master may hold req, which is the copy of the pull x for the master.
func shortenPull(x *remoting.Exchange, req *remoting.Command, vouched bool) {
	var pull protocol.PullRequest
	if mayChangeFields(x, vouched) && pull.Decode(x.Request.Fields) == nil {
		setField(req, "suspendTimeoutMillis", strconv.FormatInt(min(pull.SuspendTimeout, forwardedSuspend), 10))
	}
}
