// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package relocate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrBusy is returned for a Job that should be repeated in a moment, for example because messages of the file are being delivered.
var ErrBusy = errors.New("the broker is busy")

// pause is the time between two attempts.
const pause = 50 * time.Millisecond

// Settings are those of the broker that concern copies.
type Settings struct {
	PropertyLimit  int   // bytes
	TimersEnabled  bool  // timerWheelEnable
	TimerPrecision int64 // ms
}

// Job is the move of the waiting messages of one log file.
type Job struct {
	Settings
	End int64 // physical offset; the messages before it are moved

	store      *store.Store
	batchBytes int
	appended   func(first int64, count int)
}

// overhead is about how many bytes a move writes for a message in addition to its record, at most.
const overhead = 320

// Fits reports whether a record can join a batch for Append, and adds its size to that of the batch if so. The first record always fits.
func (j *Job) Fits(batch *int, size int32) bool {
	next := *batch + int(size) + overhead
	if *batch > 0 && next > j.batchBytes {
		return false
	}
	*batch = next
	return true
}

// Copy returns the message that replaces a record. It aliases the body.
func (j *Job) Copy(r *message.Record) (store.Message, error) {
	o, _ := OriginOf(r)
	o.Previous = r.PhysicalOffset
	m := store.Message{
		Topic: string(r.Topic), Flag: r.Flag, SysFlag: r.SysFlag, BornTimestamp: r.BornTimestamp, BornHost: r.BornHost, StoreHost: r.StoreHost,
		ReconsumeTimes: r.ReconsumeTimes, PreparedOffset: r.PreparedOffset, Body: r.Body, Copy: true,
	}
	if m.Topic == protocol.TopicSchedule {
		// Copy a delayed message as a timed message, so that its delivery time stays exactly the same. A copy with a
		// delay level would go to the end of that level's queue, which is delivered in order. It would wait there
		// behind messages that are due later, and would be delivered late.
		m.Topic, o.Level = protocol.TopicWheelTimer, int64(r.QueueID)+1
	}
	m.Properties = append(o.encode(), message.NormalizeProperties(nil, r.Properties, message.PropCRC32)...)
	if len(m.Properties) > j.PropertyLimit {
		return m, fmt.Errorf("a copy of the message at physical offset %d would have %d bytes of properties, and %d are allowed",
			r.PhysicalOffset, len(m.Properties), j.PropertyLimit)
	}
	return m, nil
}

// Append stores a batch, and blocks until it is on disk and the slaves have it. A crash keeps all messages, or the first ones, or none.
// After an error none is stored, unless ctx has ended or the disk has failed.
func (j *Job) Append(ctx context.Context, batch []store.Message) error {
	if len(batch) == 0 {
		return j.store.Sync()
	}
	result := make(chan store.Appended, 1)
	j.store.AppendTogether(batch, outcome{result: result})
	j.store.Commit()
	a := <-result
	if !a.InLog() {
		return fmt.Errorf("store the copies: %s: %v", a.Status, a.Err)
	}
	for end := j.store.LogEnd(); j.store.Released() < end; {
		if !sleep.For(ctx, pause/10) && j.store.Released() < end {
			return ctx.Err()
		}
	}
	j.appended(a.PhysicalOffset, len(batch))
	return j.store.Sync()
}

// outcome receives the outcome of an append (store.Waiter).
type outcome struct {
	store.Patient
	result chan<- store.Appended
}

func (o outcome) Appended(a *store.Appended) { o.result <- *a }
func (o outcome) Flush()                     {}
