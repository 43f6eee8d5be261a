// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// Source is the log of the master of a broker group in another cluster, for as long as one connection to that master lasts. After any error
// the Follower looks for the master again and opens a new Source. One goroutine calls the methods.
//
// All offsets are physical offsets in the log of the mirror.
type Source interface {
	// Kind names the kind of the broker for operators, see protocol.MirrorGroup.
	Kind() string
	// Range returns the present range of the log.
	Range(ctx context.Context) (Range, error)
	// Check is called before the first Read, with the last record of the mirror, if the source has not removed that part of its log. The error
	// wraps ErrOtherHistory if the source has another record there.
	Check(ctx context.Context, offset int64, record []byte) error
	// Read returns the next few MiB of the log, as store.Store.AppendReplicated takes them. offset is below end, the last Range.Confirmed. It is
	// Range.Begin for an empty mirror, and otherwise where the mirror or the last result ends. The result may end within a record, and is valid
	// until the next call. It may be empty if nothing can be read yet.
	Read(ctx context.Context, offset, end int64) ([]byte, error)
}

// Range describes the log of a Source.
type Range struct {
	Begin     int64 // the start of its first file
	Confirmed int64 // no election removes what is below. Read can reach exactly this offset
	Written   int64 // tables that were fetched before refer to nothing beyond. 0: Confirmed
}

// Errors that stop a mirror. A Source wraps them, with the details.
var (
	ErrOvertaken    = errors.New("the source has removed messages that the mirror does not have")
	ErrOtherHistory = errors.New("the source has another history than the mirror")
	ErrUnsupported  = errors.New("the source cannot be mirrored")
)

// Link is a connection to the master of a source.
type Link struct {
	Logger   *slog.Logger
	Group    string            // brokerName
	Addr     string            // of the master
	Settings map[string]string // of the master, from GET_BROKER_CONFIG
	Store    *store.Store      // of the mirror, for reading only
	FileSize int64             // of the log files, the same on both sides
	// Call sends a signed request, and returns the response whatever its code is. It may be called concurrently. It fails for good once the
	// connection was lost, because the master may have restarted. For the timeout see remoting.Client.Download.
	Call func(ctx context.Context, timeout time.Duration, req *remoting.Command) (*remoting.Command, error)
}

// Opener returns the Source behind a Link.
type Opener func(ctx context.Context, l Link) (Source, error)
