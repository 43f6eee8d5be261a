// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package role

// A state file that has changed at a stopped replica was either edited or damaged. An operator edits the file at all
// brokers of the group, while damage hits one broker. So the replica asks the others before it uses the change. Until
// then, it runs with the content that it has written itself. See package inventory.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// EditsField is the field of a response to GET_BROKER_CONFIG that lists the broker's edited state files, separated by
// spaces. It is left out if there are none.
const EditsField = "editedFiles"

// editsTimeout is how long a broker waits for the other brokers of its group, once the controllers have named them.
const editsTimeout = time.Minute

// decideEdits blocks until the broker group has decided on the pending edits of this broker, or until ctx ends. It
// returns a *ReopenError if edits are accepted.
//
// The edit of a file is accepted only if a majority of the group is reachable, and each reachable broker has changed
// that file too. The changes need not be the same.
func (f *failover) decideEdits(ctx context.Context) error {
	var waiting faultlog.Fault
	var deadline time.Time
	for ; ctx.Err() == nil; background.Wait(ctx, controllerRetry, nil) {
		files := f.d.Inventory.PendingEdits()
		if len(files) == 0 {
			return nil
		}
		if f.mirroring.Load() {
			return f.rejectEdits(files, "a mirror copies all state from its source")
		}
		waiting.Failed(f.log, slog.LevelWarn, "state files were changed while the broker was stopped; "+
			"asking the other brokers of the group whether they have changes, too", "files", files)
		others, err := f.others(ctx)
		if err != nil && !errors.Is(err, errUnknownGroup) {
			continue
		}
		if deadline.IsZero() {
			deadline = time.Now().Add(editsTimeout)
		}
		answers := f.editsOf(ctx, others)
		alone := slices.DeleteFunc(slices.Clone(files), func(file string) bool { return allHave(answers, file) })
		if err := f.rejectEdits(alone, "another broker of the group has not changed this file"); err != nil {
			return err
		}
		switch {
		case len(alone) == len(files):
			return nil
		case 2*(len(answers)+1) > len(others)+1:
			return &ReopenError{Reason: "its state files were edited", UseEdits: true}
		case time.Now().After(deadline):
			return f.rejectEdits(f.d.Inventory.PendingEdits(), "too few other brokers of the group have answered")
		}
	}
	return nil
}

// editsOf returns the edited files of each broker that answers.
func (f *failover) editsOf(ctx context.Context, brokers []protocol.ReplicaState) (answers [][]string) {
	for _, b := range brokers {
		call, cancel := context.WithTimeout(ctx, controllerTimeout)
		resp, err := f.d.Client.Call(call, b.BrokerAddr, &remoting.Command{Code: protocol.GetBrokerConfig})
		cancel()
		// The old id of a server that has lost its disk has the address of this broker.
		if err == nil && resp.Code == protocol.Success && b.BrokerAddr != f.addr() {
			answers = append(answers, strings.Fields(resp.Fields.Text(EditsField)))
		}
	}
	return answers
}

// allHave reports whether each of the answers contains the file.
func allHave(answers [][]string, file string) bool {
	return !slices.ContainsFunc(answers, func(files []string) bool { return !slices.Contains(files, file) })
}

func (f *failover) rejectEdits(files []string, reason string) error {
	for _, file := range files {
		if err := f.d.Inventory.RejectEdit(file, reason); err != nil {
			return err
		}
	}
	return nil
}
