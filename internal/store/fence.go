// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// Fence refuses all further messages with a reason, also those of the broker itself. State records are still accepted. A nil reason ends the fence.
func (a *appender) Fence(reason error) { a.log.Fence(reason, &a.stateCounter) }

// FenceLMQs refuses messages for LMQs that are being deleted, with ServiceNotAvailable. It ignores other topics. When it returns, NextOffset
// counts all messages that were not refused. The names replace those of the last call with the same owner, so a call without names ends the fence.
func (a *appender) FenceLMQs(owner string, names ...string) {
	lmqs := map[string]bool{}
	for _, name := range names {
		if isLight(name, 0) {
			lmqs[name] = true
		}
	}
	a.log.FenceLMQs(owner, lmqs)
}
