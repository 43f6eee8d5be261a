// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// unconfirmedRemark returns the remark of the error that replaces the status of a stored message. It returns "" if the
// sender gets the status itself.
//
// Java's producer returns these statuses without an exception, and does not retry. An application that ignores the
// result then takes the message for safe.
func (c *Settings) unconfirmedRemark(status store.Status, byMajority bool) string {
	var cause string
	switch replicated := c.WaitsForAll || byMajority; {
	case !c.FailUnconfirmed:
		return ""
	case status == store.FlushDiskTimeout:
		cause = "the disk has not synced it within syncFlushTimeout"
	case status == store.FlushSlaveTimeout && replicated:
		cause = "the other replicas have not confirmed it within slaveTimeout"
	case status == store.SlaveNotAvailable && byMajority:
		cause = "fewer replicas are in sync than inSyncReplicas or minInSyncReplicas requires"
	case status == store.SlaveNotAvailable && replicated:
		cause = "fewer replicas are in sync than minInSyncReplicas requires"
	default:
		return ""
	}
	return status.String() + ": the message is stored, but can still be lost, because " + cause +
		". Send it again. If this continues, see 'goddard cluster describe'"
}

// failUnconfirmed turns r into an error that clients retry, if the settings ask for that. It reports whether it has.
func (p *Pending) failUnconfirmed(status store.Status, r *Result) bool {
	if status == store.OK && p.duplicates != nil {
		status = p.duplicates.status // A duplicate is only as safe as its original.
	}
	// A consumer's copy of a failed message keeps its status, for the reason given in Sender.answer.
	if status == store.OK || p.isSendBack {
		return false
	}
	remark := p.cfg.unconfirmedRemark(status, p.sender.d.Role.ByMajority())
	if remark == "" {
		return false
	}
	r.Code = protocol.SystemError
	r.Remark = remark
	return true
}
