// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package messagecmd implements the commands that send, read and look up messages: produce, consume, message, dlq,
// transaction and timer.
//
// A dead letter is a message that a consumer group has failed to process after all retries. The command "dlq" works on
// the dead-letter queue that holds these messages.
//
// The exported types whose names end in Line define the JSON output of the commands. Scripts depend on their field
// names.
package messagecmd
