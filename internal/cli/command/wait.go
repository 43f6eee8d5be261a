// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"time"

	"github.com/spf13/cobra"
)

// Settling is the flag --settle of commands that take queues away from producers.
type Settling struct{ Time time.Duration }

func (s *Settling) AddTo(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&s.Time, "settle", 35*time.Second,
		"how long no message may arrive before the command assumes that all producers have refreshed "+
			"their routes; must exceed their\n"+
			"pollNameServerInterval")
}

// Waiting is the error of a step that must be tried again later.
type Waiting struct{ Reason error }

func (w Waiting) Error() string { return w.Reason.Error() }

// WaitFor returns the error that makes WaitWhile try a step again. The reason names what the command waits for.
func WaitFor(reason error) error { return Waiting{reason} }

// waitGap is the time between two attempts, and reportGap between two lines about the reason to wait.
const (
	waitGap   = time.Second
	reportGap = 10 * time.Second
)

// WaitWhile calls step until it returns another error than waiting, and prints the reason from time to time.
func WaitWhile(cmd *cobra.Command, prefix string, step func() error) error {
	var reported time.Time
	for {
		err := step()
		reason, waits := errors.AsType[Waiting](err)
		if !waits {
			if cmd.Context().Err() != nil {
				return cmd.Context().Err()
			}
			return err
		}
		if time.Since(reported) >= reportGap {
			cmd.PrintErrf("%s%v\n", prefix, reason)
			reported = time.Now()
		}
		select {
		case <-time.After(waitGap):
		case <-cmd.Context().Done():
			return cmd.Context().Err()
		}
	}
}
