// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package testterm provides the term of a master without a store, for the tests of packages that write state records.
package testterm

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/store"
)

// Master is a Term that has begun, and records.
type Master struct {
	*statelog.Term
	// StartErr is the result of each attempt to start the recording.
	StartErr error
}

// New returns a Master that passes the change of each record to log. After an error of log the record is refused, and
// otherwise it is committed at once. If format is nil, the directory has the newest format.
func New(t testing.TB, format *dataformat.Gate, log func(k *statelog.Kind, change []byte) error) *Master {
	return WithLog(t, format, logFunc(log))
}

// WithLog is like New for a log that decides when and how each record ends.
func WithLog(t testing.TB, format *dataformat.Gate, log statelog.Log) *Master {
	if format == nil {
		format = newestFormat(t)
	}
	m := new(Master)
	recorder := statelog.NewRecorder(log, netip.AddrPort{})
	recorder.Start()
	m.Term = statelog.NewTerm(statelog.TermDeps{Recorder: recorder, Format: format, StartRecording: func() error { return m.StartErr }})
	m.Begin()
	return m
}

func newestFormat(t testing.TB) *dataformat.Gate {
	disk := faultfs.NewDisk()
	if err := errors.Join(vfs.CreateDir(disk, "/data"), dataformat.Mark(disk, "/data", dataformat.Current)); err != nil {
		t.Fatal(err)
	}
	format, err := dataformat.Open(dataformat.Options{FS: disk, Root: "/data"})
	if err != nil {
		t.Fatal(err)
	}
	return format
}

// logFunc implements statelog.Log.
type logFunc func(k *statelog.Kind, change []byte) error

func (f logFunc) Commit() {}

func (f logFunc) AppendState(content []byte, _ netip.AddrPort, w store.Waiter) {
	k := statelog.KindOf(content)
	result := store.Appended{Status: store.OK, Err: f(k, content[len(statelog.Encode(k, nil)):])}
	if result.Err != nil {
		result.Status = store.ServiceNotAvailable
	}
	w.Appended(&result)
	w.Flush()
}
