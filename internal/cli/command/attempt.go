// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/config"
)

// Attempt follows one run of a command line, in order to tell invalid arguments from a failed command.
//
// A run has two phases: the command checks its arguments, and then it begins to work. An error of the first phase means
// that the arguments are invalid, whichever package has found the mistake.
//
// A command with a Connection begins to work when it first connects to a server. If such a command reads a file or
// asks the user before that, it calls BeginWork itself. All other commands begin to work as soon as they run.
//
// In the second phase, only a UsageError or a config.FlagError counts as an invalid argument.
type Attempt struct{ working atomic.Bool }

type attemptKey struct{}

// NewAttempt returns an Attempt, and the context with which the command line must run.
func NewAttempt(ctx context.Context) (context.Context, *Attempt) {
	a := new(Attempt)
	return context.WithValue(ctx, attemptKey{}, a), a
}

// attemptOf returns the Attempt of a running command, or nil.
func attemptOf(cmd *cobra.Command) *Attempt {
	a, _ := cmd.Context().Value(attemptKey{}).(*Attempt)
	return a
}

// BeginWork records that the command has accepted its arguments.
func BeginWork(cmd *cobra.Command) { attemptOf(cmd).beginWork() }

// BeginUnlessClient calls BeginWork for a command that has no Connection. It is called before each command runs.
func BeginUnlessClient(cmd *cobra.Command) {
	if cmd.Flags().Lookup(contextFlag) == nil {
		BeginWork(cmd)
	}
}

// beginWork ends the first phase. It does nothing if a is nil.
func (a *Attempt) beginWork() {
	if a != nil {
		a.working.Store(true)
	}
}

// dialFunc opens a connection to HOST:PORT.
type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// beginOnDial returns a function that ends the first phase, and then calls dial.
func (a *Attempt) beginOnDial(dial dialFunc) dialFunc {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		a.beginWork()
		return dial(ctx, addr)
	}
}

// HadInvalidArguments reports whether err, the error of the run, means that the arguments were invalid.
func (a *Attempt) HadInvalidArguments(err error) bool {
	switch {
	case errors.As(err, new(UsageError)), errors.As(err, new(config.FlagError)):
		return true
	case client.CodeOf(err) != client.CodeClient:
		return false // A producer or consumer has tried to reach a server.
	case errors.As(err, new(*fs.PathError)), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return false // The same command line can succeed later.
	}
	return !a.working.Load()
}
