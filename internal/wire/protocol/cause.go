// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"errors"
	"regexp"
	"strings"

	"github.com/goddard-mq/goddard/internal/budget"
)

// Cause is a reason for a refusal that has no response code of its own. Test for it with errors.Is, which finds it both in the errors of this
// process and in a response.
//
// On the wire, a cause is a part of the remark. Servers build their remarks from these constants. Their texts must never change, because
// RocketMQ and release 1.5.0 send and expect them.
type Cause string

// Causes of access control.
const (
	ErrUnsigned       Cause = "username cannot be null"
	ErrBadSignature   Cause = "check signature failed"
	ErrBadSignatureV4 Cause = "Check signature failed" // only from RocketMQ 4
	ErrNoRight        Cause = "has no permission to access"
	ErrNeedsAdmin     Cause = "The request needs the role admin." // no entry could have permitted it
	ErrAccessOff      Cause = "access control is off: start the server with --auth"
	ErrNeedsAuth      Cause = "the cluster enforces access control, and this server would not"
	ErrConfined       Cause = "The user is confined to the namespace"
	ErrACLException   Cause = "AclException" // only from RocketMQ with plain_acl.yml, as SYSTEM_ERROR
)

// UnknownUser returns the cause for an access key that names no user.
func UnknownUser(name string) Cause { return Cause("User:" + name + " is not found") }

// NoRightTo returns the cause for a missing right to one resource, such as "Group:g".
func NoRightTo(resource string) Cause { return ErrNoRight + Cause(" "+resource) }

// Causes of brokers.
const (
	ErrRejected         Cause = "[REJECTREQUEST]" // the request was not executed
	ErrMirror           Cause = MirrorReadOnly
	ErrTierFetching     Cause = TierFetching
	ErrNoPropertyFilter Cause = "The broker does not support consumer to filter"
	ErrDelayTooLong     Cause = "the delay time should not be bigger than the max delay"
	ErrNoRecall         Cause = "recall failed, operation is forbidden"
	ErrViewFailed       Cause = "view message at"               // the message may exist, but cannot be read
	ErrNothingToRetry   Cause = "look message by offset failed" // a consumer has sent back a message that is not there
	ErrAttributeValue   Cause = "value is not"
	ErrUnsupportedKey   Cause = "unsupported key: " // the name of an attribute follows
	ErrNoMessageAt      Cause = "can not find message by the offset"
	ErrQuota            Cause = QuotaRemark
	ErrNoMemory         Cause = budget.Refusal
	ErrTopicFull        Cause = "unread messages of this topic fill the disk" // the broker still accepts other topics
	ErrNamespaceFull    Cause = "has reached its limit of stored bytes"       // all broker groups refuse its sends
	ErrDeliversToAll    Cause = "has deliver.to=all, so its members cannot share queues"
	ErrOtherNamespace   Cause = "belongs to another namespace"
	ErrTimerDelivered   Cause = "the message is already delivered or is being delivered"
	ErrTimerCancelled   Cause = "the message was already cancelled, or is being cancelled"
)

// OfAttribute returns the cause for an error that names an attribute of a topic or group.
func OfAttribute(key string) Cause { return Cause("attribute " + key) }

// Causes for which a transaction cannot be ended.
const (
	ErrDecided         Cause = "the transaction was "
	ErrNoHalf          Cause = "Find prepared transaction message failed"
	ErrHalfGroup       Cause = "The producer group wrong"
	ErrHalfQueueOffset Cause = "The transaction state table offset wrong"
	ErrHalfLogOffset   Cause = "The commit log offset wrong" // only from RocketMQ
)

// Error returns the text of the cause.
func (c Cause) Error() string { return string(c) }

// In reports whether the remark of a response names the cause.
func (c Cause) In(remark string) bool { return strings.Contains(remark, string(c)) }

// ErrAccessControl matches every refusal of access control. NO_PERMISSION is also the code for a topic or a broker that is closed for a while.
var ErrAccessControl = errors.New("refused by access control")

// refusedUser matches the remarks about unknown and disabled users, also those of RocketMQ 4.
var refusedUser = regexp.MustCompile(`(?i)User:\S+ is (not found|disabled)|No accessKey is configured|No acl config for`)

// Is reports whether the response has a Cause, or is an ErrAccessControl.
func (e *Error) Is(target error) bool {
	if target == ErrAccessControl {
		return e.Is(ErrUnsigned) || e.Is(ErrBadSignature) || e.Is(ErrBadSignatureV4) || e.Is(ErrNoRight) || refusedUser.MatchString(e.Remark)
	}
	cause, ok := target.(Cause)
	return ok && cause.In(e.Remark)
}
