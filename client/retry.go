// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package client

import (
	"errors"
	"fmt"
	"sort"
	"time"
)

// ErrUnfinished is an error that a [Handler] can return to leave a message unprocessed when the consumer is about to be
// closed. The message is then neither marked as done nor retried, and the group's progress does not move past it. The
// message is delivered again when another member takes over the queue, or when the consumer is restarted.
var ErrUnfinished = errors.New("message not finished")

// RetryAfter returns an error that a [Handler] can return to have the message delivered again after d. err is the
// reason for the failure, and may be nil.
//
// Brokers support only the 18 fixed delays of [Level], so d is rounded up to the next of these. A delay of more than 2
// hours is shortened to 2 hours. In an [Orderly] consumer, the queue pauses for exactly d.
func RetryAfter(d time.Duration, err error) error { return &retryError{delay: max(d, 1), err: err} }

// DeadLetter returns an error that a [Handler] can return to move the message to the dead-letter queue immediately.
// Use it if another attempt would fail too. err is the reason for the failure, and may be nil.
func DeadLetter(err error) error { return &retryError{delay: -1, err: err} }

// retryError is the error that RetryAfter and DeadLetter return. It holds the delay after which the handler wants the
// message again. A negative delay moves the message to the dead-letter queue.
type retryError struct {
	delay time.Duration
	err   error
}

// Error returns the text of the cause. Without a cause, it returns "dead letter", or a text that names the delay.
func (e *retryError) Error() string {
	switch {
	case e.err != nil:
		return e.err.Error()
	case e.delay < 0:
		return "dead letter"
	}
	return fmt.Sprintf("again after %s", e.delay)
}

// Unwrap returns the cause.
func (e *retryError) Unwrap() error { return e.err }

// BatchError is an error that a [BatchHandler] can return if only some messages have failed. Element i is the error for
// message i of the batch, or nil if that message is done. An [Orderly] consumer retries the first failed message and
// all messages that follow it in the batch.
//
// An empty or nil BatchError means that all messages are done. Any other BatchError must have exactly one element per
// message, or all messages are delivered again.
type BatchError []error

// Error returns the error texts of all failed messages, one on each line.
func (e BatchError) Error() string { return fmt.Sprint(errors.Join(e...)) }

// Unwrap returns the elements of e, for errors.Is and errors.As.
func (e BatchError) Unwrap() []error { return e }

// batchResult checks the error that a handler has returned for a batch of n messages. It returns the error unchanged,
// except for two kinds of BatchError:
//   - One with the wrong number of elements does not show which messages have failed. It becomes an ordinary error that
//     fails the whole batch.
//   - One that is empty, or holds only nil errors, becomes nil.
func batchResult(err error, n int) error {
	each, ok := err.(BatchError)
	switch {
	case !ok:
		return err
	case len(each) > 0 && len(each) != n:
		return fmt.Errorf("the BatchError has %d elements for %d messages: %v", len(each), n, err)
	case each.failed() == 0:
		return nil
	}
	return err
}

// failed returns the number of messages that have failed.
func (e BatchError) failed() int {
	n := 0
	for _, err := range e {
		if err != nil {
			n++
		}
	}
	return n
}

// errorOf returns the error for message i of a batch. If err is a BatchError, the result is its element i. Any other
// error applies to every message.
//
// A handler's error must go through batchResult first, which ensures that a BatchError has one element per message.
func errorOf(err error, i int) error {
	if each, ok := err.(BatchError); ok {
		return each[i]
	}
	return err
}

// delays holds the duration of each delay level, starting with level 1. These are the default values of the broker
// setting messageDelayLevel.
var delays = [...]time.Duration{
	time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 3 * time.Minute, 4 * time.Minute, 5 * time.Minute, 6 * time.Minute, 7 * time.Minute,
	8 * time.Minute, 9 * time.Minute, 10 * time.Minute, 20 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour,
}

// retryLevel returns the delay level with which to retry a message whose handler has returned err. Two results are
// special: 0 lets the broker choose the level from the number of attempts, and -1 moves the message to the dead-letter
// queue.
func retryLevel(err error) int {
	retry, ok := errors.AsType[*retryError](err)
	switch {
	case !ok:
		return 0
	case retry.delay < 0:
		return -1
	}
	i := sort.Search(len(delays), func(i int) bool { return delays[i] >= retry.delay })
	return min(i, len(delays)-1) + 1
}
