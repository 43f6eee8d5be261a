// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

// The remarks are those that released servers send.
func TestCausesOfReleasedServers(t *testing.T) {
	t.Parallel()
	remarks := map[error]string{
		ErrUnsigned:         "username cannot be null.",
		ErrBadSignature:     "check signature failed.",
		ErrNoRight:          "User:u has no permission to access Topic:t from 10.0.0.1, no matched policies.",
		ErrNeedsAdmin:       "no matched policies. The request needs the role admin.",
		ErrAccessOff:        "access control is off: start the server with --auth, or with --auth=log, which refuses nobody",
		UnknownUser("u"):    "User:u is not found.",
		ErrRejected:         "[REJECTREQUEST]system busy, start flow control for a while",
		ErrMirror:           "this cluster is a mirror, and read-only: use its source",
		ErrTierFetching:     "read topic t, queue 0, offset 1: the messages are being fetched from the tiered store: try again",
		ErrNoPropertyFilter: "The broker does not support consumer to filter message by SQL92",
		ErrDelayTooLong:     "timer message illegal, the delay time should not be bigger than the max delay 1000ms",
		ErrNoRecall:         "recall failed, operation is forbidden",
		ErrViewFailed:       "view message at 7: input/output error",
		ErrNothingToRetry:   "look message by offset failed, 7",
		ErrAttributeValue:   "value is not in range(1, 2)",
		ErrUnsupportedKey:   "unsupported key: a.b",
		ErrNoMessageAt:      "can not find message by the offset, 7",
		ErrQuota:            "[QUOTA] topic t has reached its quota",
		ErrACLException:     "org.apache.rocketmq.acl.common.AclException: No default permission for t",
		ErrDecided:          "the transaction was committed before",
		ErrNoHalf:           "Find prepared transaction message failed",
		ErrHalfGroup:        "The producer group wrong",
		ErrHalfQueueOffset:  "The transaction state table offset wrong",
	}
	for cause, remark := range remarks {
		err := fmt.Errorf("ask: %w", &Error{Code: SystemError, Remark: remark})
		for other := range remarks {
			if errors.Is(err, other) != (other == cause) {
				t.Errorf("%q has the cause %q: %v", remark, other, other != cause)
			}
		}
		if want := slices.Contains([]error{ErrUnsigned, ErrBadSignature, ErrNoRight, UnknownUser("u")}, cause); errors.Is(err, ErrAccessControl) != want {
			t.Errorf("%q is from access control: %v", remark, !want)
		}
	}
}
