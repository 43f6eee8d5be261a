// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

// This file compares what the tools say of a cluster with what the model knows.

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/admin/messagestory"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// status returns the findings that 'goddard status' would list as needing a person.
func (w *world) status() []findings.Finding {
	facts := findings.Gather(w.ctx, w.admin(), everywhere, "", findings.Query{})
	return slices.DeleteFunc(findings.Judge(facts), func(f findings.Finding) bool { return !f.NeedsPerson() })
}

// lastingKinds are the findings that a run can leave behind on purpose, or that report its recent past.
var lastingKinds = []findings.Kind{
	findings.DeadLetters, "undecided_transactions", findings.DiskFull, findings.DiskTooSmall, findings.BackupLate, findings.MirrorBehind,
	findings.BackupFailed,
}

// judgeStatus waits until the repaired cluster has no finding that the model contradicts. Rule: a cluster that has
// recovered needs no person, and reports no loss that has not happened.
func (w *world) judgeStatus() {
	w.eventually("status agrees with the model", func() error {
		var wrong []string
		for _, f := range w.status() {
			if !slices.Contains(lastingKinds, f.Kind) && w.model.contradicts(f) {
				wrong = append(wrong, fmt.Sprintf("%s of %s: %s", f.Kind, f.Subject, f.Cause))
			}
		}
		return listed(wrong)
	})
}

// contradicts reports whether the model knows a finding to be wrong, after all messages were consumed.
func (o *model) contradicts(f findings.Finding) (wrong bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if f.Kind == findings.MessagesLost {
		return o.cleanedAt.IsZero() && o.expiredBefore.IsZero() && o.rollBacks.Load() == 0
	}
	if f.Scope != findings.OfGroup {
		return true
	}
	// Some features leave groups behind that the model does not follow, or stop their members.
	blames := f.Kind == protocol.FaultBlockingMessage || f.Kind == protocol.FaultStuckMember
	for _, t := range o.topics {
		wrong = wrong || slices.ContainsFunc(t.groups, func(g *group) bool { return blames && g.name == f.Subject })
	}
	return wrong
}

// tracedMessages is the number of messages whose stories a run reads.
const tracedMessages = 6

// judgeTraces reads the stories of messages that some group has not handled. Rule: no story claims a success that has not happened.
func (w *world) judgeTraces() {
	var chosen []*message
	w.model.each(func(m *message) {
		if !m.acked.IsZero() && slices.ContainsFunc(m.topic.groups, func(g *group) bool { return g.neverHandled(m) }) {
			chosen = append(chosen, m)
		}
	})
	w.random("traces").Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })
	teller := messagestory.Teller{Conn: w.admin(), Target: everywhere}
	for _, m := range chosen[:min(len(chosen), tracedMessages)] {
		result, _ := teller.Find(w.ctx, messagestory.Query{Key: strconv.Itoa(m.id), Topic: m.topic.name}) // Partial stories count, too.
		for _, story := range result.Stories {
			for _, step := range story.Steps {
				w.judgeStep(m, step)
			}
		}
	}
}

func (w *world) judgeStep(m *message, step messagestory.Step) {
	text := step.Text.String()
	certain := step.Kind == messagestory.Acked || (step.Kind == messagestory.Passed && strings.HasSuffix(text, "Consumed by group "+step.Group+"."))
	w.model.locked(func() {
		if certain && slices.ContainsFunc(m.topic.groups, func(g *group) bool { return g.name == step.Group && g.neverHandled(m) }) {
			w.failf("group %s has never handled %s, but its story says: %s", step.Group, m, text)
		}
	})
}

// neverHandled reports whether the model knows that no member has succeeded with a message. It forgets that at a reset.
func (g *group) neverHandled(m *message) bool {
	_, handled := g.handled[m]
	return !handled && len(g.resets) == 0 && !m.tombstone()
}
