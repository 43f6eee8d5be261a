// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import "time"

// ResendClaim is the body of CLAIM_RESEND (902160, Goddard only), which reserves dead letters for one resend. The
// header is ResendsHeader, and the body of the response is Resends. Repeating the request renews the claim.
type ResendClaim struct {
	// Holder is a random id of the resend.
	Holder string `json:"holder"`
	// Ranges replaces what the holder has claimed before, so an empty list releases the claim. The list has at most
	// MaxResentRanges elements.
	Ranges []ClaimedRange `json:"ranges"`
}

// ClaimedRange is a run of consecutive messages in a queue.
type ClaimedRange struct {
	QueueID int32 `json:"queue"`
	First   int64 `json:"first"`
	End     int64 `json:"end"` // the offset after the last message
}

// ResendClaimTime is the time after which a claim expires unless it is renewed.
const ResendClaimTime = 10 * time.Second

// ErrResendRunning is the cause for refusing a claim that overlaps the claim of another holder.
const ErrResendRunning Cause = "another resend of these messages is running"
