// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

// Each planned move first asks the copy whether it can take over.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrIncomplete is wrapped by the errors that name what a copy lacks.
var ErrIncomplete = errors.New("cannot take over")

const (
	// comparePing is the time between two checks that a broker still responds while it compares. The broker itself ends a
	// comparison that makes no progress.
	comparePing = 15 * time.Second
	// compareSilence is how long the broker may fail these checks.
	compareSilence = time.Minute
)

var errSilent = errors.New("it has stopped responding during the comparison with its master")

// watchComparison returns errSilent when the broker at an address has stopped responding, or nil when ctx ends.
func watchComparison(ctx context.Context, a *admin.Conn, addr string) error {
	answered := time.Now()
	for round := 1; sleep.For(ctx, comparePing); round++ {
		if Ping(ctx, a, addr) != nil {
			if time.Since(answered) >= compareSilence {
				return errSilent
			}
			continue
		}
		answered = time.Now()
		if round%4 == 0 {
			a.Notice("%s is still comparing its queues with its master", addr)
		}
	}
	return nil
}

// checkTakeover returns an error if the broker at an address lacks something to replace its master. accepted may have kinds of
// protocol.AcceptableLacks. Java brokers do not have the test, and pass.
func checkTakeover(ctx context.Context, a *admin.Conn, addr string, accepted []string) error {
	if err := Ping(ctx, a, addr); err != nil { // with a shorter timeout
		return fmt.Errorf("%s does not respond: %w", addr, err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() { cancel(watchComparison(ctx, a, addr)) })
	resp, err := admin.SuccessOf(a.CallUntilDone(ctx, addr, &remoting.Command{Code: protocol.CheckTakeover}))
	cancel(nil)
	watching.Wait()
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil
	} else if err != nil && errors.Is(context.Cause(ctx), errSilent) {
		return fmt.Errorf("%s %w: %w", addr, ErrIncomplete, errSilent)
	} else if errors.Is(err, context.DeadlineExceeded) { // The caller has set a deadline.
		return fmt.Errorf("%s %w: the comparison with its master has not ended in time", addr, ErrIncomplete)
	} else if err != nil {
		return fmt.Errorf("ask %s whether it can take over: %w", addr, err)
	}
	lacks, err := admin.Read[[]protocol.Lack](resp, "what "+addr+" lacks")
	if err != nil {
		return err
	}
	if err := refuseLacks(addr, *lacks, accepted); err != nil {
		return err
	}
	for _, l := range *lacks {
		a.Notice("%s differs from its master: %s", addr, l.Text)
	}
	return nil
}

func refuseLacks(addr string, lacks []protocol.Lack, accepted []string) error {
	var reasons []string
	for _, l := range lacks {
		if !l.Acceptable() {
			reasons = append(reasons, l.Text)
		} else if !slices.Contains(accepted, l.Kind) {
			reasons = append(reasons, fmt.Sprintf("%s. If that is intended, add --accept-loss %s", l.Text, l.Kind))
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return fmt.Errorf("%s %w: %s", addr, ErrIncomplete, strings.Join(reasons, "; "))
}

// lackTime is how long a lack has to last until a move is refused. A copy that has just connected lacks the tables for a moment.
const lackTime = 5 * time.Second

// AwaitTakeover returns an error if the broker at an address cannot replace its master within some seconds: see checkTakeover.
func AwaitTakeover(ctx context.Context, a *admin.Conn, addr string, accepted []string) error {
	for began := time.Now(); ; {
		if err := checkTakeover(ctx, a, addr, accepted); !errors.Is(err, ErrIncomplete) || time.Since(began) > lackTime || !sleep.For(ctx, lackTime/10) {
			return err
		}
	}
}

// lacksStorage reports whether a copy has a full disk, or lacks tiered objects.
func lacksStorage(g protocol.MirrorGroup) bool {
	return slices.ContainsFunc(g.Lacks, func(l protocol.Lack) bool { return l.Kind == protocol.LackDisk || l.Kind == protocol.LackTiered })
}

// stalls has the lowest lag of each copy, by address, and when it was reached.
type stalls map[string]stall

type stall struct {
	lagBytes int64
	since    time.Time
}

// lasts reports whether a copy lacks storage, and has made no progress for takeoverTimeout. Further waiting would not help.
func (s stalls) lasts(g protocol.MirrorGroup) bool {
	if last, ok := s[g.Addr]; !ok || g.LagBytes < last.lagBytes || !lacksStorage(g) {
		s[g.Addr] = stall{g.LagBytes, time.Now()}
	}
	return time.Since(s[g.Addr].since) > takeoverTimeout
}

// checkCopies returns an error unless a copy of each group responds, and all that do can take over: any of them may become the master.
func (c *Cutover) checkCopies(ctx context.Context) error {
	results := make([]error, len(c.Mirror.copies))
	var asking sync.WaitGroup
	for i, g := range c.Mirror.copies {
		if !isPromoted(g) {
			asking.Go(func() { results[i] = AwaitTakeover(ctx, c.Mirror.conn, g.Addr, c.Accepted) })
		}
	}
	asking.Wait()
	for _, group := range c.Mirror.Unpromoted() {
		var ofGroup []error
		for i, g := range c.Mirror.copies {
			if g.Name == group.Name {
				ofGroup = append(ofGroup, results[i])
			}
		}
		if err := errors.Join(ofGroup...); errors.Is(err, ErrIncomplete) || !slices.Contains(ofGroup, nil) {
			return fmt.Errorf("the mirror of %s: %w", group.Name, err)
		}
	}
	return nil
}
