// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Source reads the log of a master in another cluster. It is valid for as long as one connection to that master lasts.
// After any error, the Follower looks for the master again, and opens a new Source. Only one goroutine calls the
// methods.
//
// All offsets are physical offsets in the log of the mirror.
type Source interface {
	// Kind returns a name for the kind of the source's broker, which is shown to operators. See protocol.MirrorGroup.
	Kind() string
	// Range returns the present range of the log.
	Range(ctx context.Context) (Range, error)
	// Check compares the mirror's last record with the source's record at the same offset. The error wraps
	// ErrOtherHistory if they differ. Check is called before the first Read, unless the source has already removed that
	// part of its log.
	Check(ctx context.Context, offset int64, record []byte) error
	// Read returns the next few MiB of the log from offset on, in the form that store.Copier.AppendReplicated takes. end
	// is the last value of Range.Confirmed, and offset is below it. For an empty mirror, offset is Range.Begin.
	// Otherwise it is the end of the mirror's log, or of the previous result.
	//
	// The result may end within a record, and may be empty if nothing can be read yet. It is valid until the next call.
	Read(ctx context.Context, offset, end int64) ([]byte, error)
}

// Range describes the log of a Source.
type Range struct {
	// Begin is the offset at which the first file of the log starts.
	Begin int64
	// Confirmed is the offset below which no election at the source can remove records. Read can reach exactly this
	// offset.
	Confirmed int64
	// Written is an upper limit for the offsets in all tables that were fetched before this Range. 0 means that the
	// limit is Confirmed.
	Written int64
}

// These errors stop a mirror. A Source returns them wrapped in an error that has the details.
var (
	ErrOvertaken    = errors.New("the source has removed messages that the mirror does not have")
	ErrOtherHistory = errors.New("the source has another history than the mirror")
	ErrUnsupported  = errors.New("the source cannot be mirrored")
)

// Link is a connection to the master of a source.
type Link struct {
	// Group is the brokerName of the mirrored group.
	Group string
	// Addr is the address of the master.
	Addr string
	// Settings holds the master's settings, as returned by GET_BROKER_CONFIG.
	Settings map[string]string
	// FileSize is the size of each file of the log, in bytes. It is the same at the source and at the mirror.
	FileSize int64
	// Call sends a signed request to the master, and returns the response, whatever its code is. It may be called
	// concurrently. Once the connection is lost, every call fails, because the master may have restarted.
	// remoting.Client.Download describes the timeout.
	Call func(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error)
}

// Opener is a function that returns a Source for reading the log through a Link.
type Opener func(ctx context.Context, l Link) (Source, error)
