// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package groupadmin

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Work is what a push consumer that pulls reports about its first unfinished message in a queue.
type Work struct {
	State     WorkState
	Offset    int64 // of the message, if HasMessage
	Committed int64 // the offset that the member commits next
}

// WorkState is what a member does with the message.
type WorkState int

// The values of WorkState.
const (
	WorkUnknown    WorkState = iota // the member reports nothing about the queue
	WorkNone                        // the member has no unfinished message of the queue
	WorkWaits                       // the message waits for its turn, while all handlers are busy and finish messages of other queues
	WorkRetries                     // an ordered handler fails, and is called again
	WorkConcurrent                  // a handler has the message, and the member's other handlers continue
	WorkHolds                       // the queue cannot continue until a handler returns: it is ordered, or no other is free
	WorkEarlier                     // the queue waits for a handler that has an earlier message, such as a skipped one
)

// HasMessage reports whether the member works on the message at w.Offset.
func (w Work) HasMessage() bool {
	return w.State == WorkRetries || w.State == WorkConcurrent || w.State == WorkHolds
}

// WorkIn returns what a member does in a queue. It detects that all of several handlers are busy only if the report
// has stack traces.
func (m *Consumer) WorkIn(q protocol.MessageQueue) Work {
	// A pull consumer's cache lacks the messages that the application has polled.
	if m.Info == nil || m.Info.Properties[protocol.PropConsumeType] == string(protocol.ConsumeActively) {
		return Work{}
	}
	info, found := m.Info.MQTable[q]
	if !found {
		return Work{}
	}
	w := Work{Offset: info.CachedMsgMinOffset, Committed: info.CommitOffset}
	begun := info.TransactionMsgCount > 0 // Java's ordered consumer moves messages there while its listener has them.
	if begun {
		w.Offset = info.TransactionMsgMinOffset
	}
	ordered := m.Info.Properties[protocol.PropConsumeOrderly] == "true"
	threads, _ := strconv.Atoi(m.Info.Properties[protocol.PropConsumerThreads]) // It is 0 if it is not reported.
	busy := threads == 1 || (threads > 1 && len(m.HandlerStacks()) >= threads)
	finishes := slices.ContainsFunc(slices.Collect(maps.Values(m.Info.MQTable)), finishedLately)
	switch {
	case info.Droped && ordered:
		return Work{State: WorkEarlier}
	case info.Droped:
		return Work{}
	case info.CachedMsgCount == 0 && !begun:
		w.State = WorkNone
	case ordered && m.Info.StatusTable[q.Topic].ConsumeFailedTPS > 0:
		w.State = WorkRetries
	case busy && finishes && !begun && !finishedLately(info):
		w.State = WorkWaits
	case !ordered && busy && (!finishes || threads == 1):
		w.State = WorkHolds
	case !ordered:
		w.State = WorkConcurrent
	case m.Language == remoting.LanguageJava.String() && !begun:
		w.State = WorkEarlier
	default:
		w.State = WorkHolds
	}
	return w
}

// LeavesUnpolled reports whether the member is a pull consumer whose application has not polled the message at an offset,
// as far as its report shows. Kafka's clients report nothing about that.
func (m *Consumer) LeavesUnpolled(q protocol.MessageQueue, offset int64) bool {
	if m.Info == nil || m.Info.Properties[protocol.PropConsumeType] != string(protocol.ConsumeActively) || m.Language == LanguageKafka {
		return false
	}
	info, found := m.Info.MQTable[q]
	return !found || (info.CachedMsgCount > 0 && info.CachedMsgMinOffset <= offset)
}

// lately is the time within which a slow handler finishes a message. It is less than the default stuckConsumerTimeout.
const lately = 20 * time.Second

func finishedLately(q protocol.ProcessQueueInfo) bool {
	return time.Since(time.UnixMilli(q.LastConsumeTimestamp)) < lately
}

// IsHandlerStack reports whether the stack trace of a thread is inside the application's code that consumes messages.
func IsHandlerStack(stack string) bool {
	// These are the callers of that code in Goddard's client, in rocketmq-client-go, and in Java's classic and gRPC clients.
	frames := []string{"client.(*Consumer).call(", "(*pushConsumer).consumeInner(", "ConsumeRequest.run(", "ConsumeTask.call("}
	return slices.ContainsFunc(frames, func(frame string) bool { return strings.Contains(stack, frame) })
}

// handlerThread matches the name of a thread of Java's classic consumer, which has up to 100 characters of its group.
var handlerThread = regexp.MustCompile(`ConsumeMessageThread_(\S+)_\d+`)

// isOtherGroups reports whether the first line of a stack trace shows a thread of another group in the same process.
func (m *Consumer) isOtherGroups(header string) bool {
	name := handlerThread.FindStringSubmatch(header)
	return name != nil && name[1] != fmt.Sprintf("%.100s", m.Group)
}

// HandlerStacks returns the stack traces of the threads in the member's process that consume a message. Goroutines that
// have been blocked for minutes come first.
func (m *Consumer) HandlerStacks() []string {
	if m.Info == nil {
		return nil
	}
	var blocked, others []string
	for stack := range strings.SplitSeq(strings.TrimSpace(m.Info.Jstack), "\n\n") {
		header, _, _ := strings.Cut(stack, "\n")
		switch {
		case !IsHandlerStack(stack), m.isOtherGroups(header):
		case strings.Contains(header, " minutes"):
			blocked = append(blocked, stack)
		default:
			others = append(others, stack)
		}
	}
	return append(blocked, others...)
}
