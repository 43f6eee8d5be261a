// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package resume makes transactions pending again that the broker has given up. RocketMQ does that only on request.
//
// A given-up transaction has a copy in TRANS_CHECK_MAX_TIME_TOPIC. The copy is marked as unasked if the transaction has
// expired while no producer could be asked. The master resumes such a transaction as soon as a producer of its group is
// connected. A new master finds the copies in the topic.
//
// A transaction must not be resumed twice, because each commit delivers its message. The new half message in the log proves
// a resumption at once, but only until it expires. So the master also adds the copy to the list of resent messages.
package resume
