// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/cli/provision"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// applyPlan holds the changes of one run of cluster apply. Nothing changes until all of them are checked and confirmed.
type applyPlan struct {
	*applyFlags
	cmd *cobra.Command
	a   *admin.Conn

	// These fields are set by compare. The Changes of file include those of limits, users and pruning.
	old     *clusteradmin.Defined
	file    *definitions.Plan
	limits  *provision.LimitPlan
	users   []definitions.UserChange
	pruning *provision.Pruning

	// define is set by check, unless nothing changes.
	define *change.Plan
}

// compare finds the differences between a file and the cluster.
func (p *applyPlan) compare(file *definitions.File, path string) (err error) {
	ctx := p.cmd.Context()
	if p.old, err = clusteradmin.ReadDefinedFor(ctx, p.a, p.Target, file.Namespace); err != nil {
		return err
	}
	if len(p.old.Absent) > 0 && (p.prune || p.exitCode) {
		return fmt.Errorf("the file cannot be compared with the whole cluster: %w", &admin.AbsentError{Groups: p.old.Absent})
	}
	if p.file, err = file.Plan(p.old); err != nil {
		return err
	}
	if p.limits, err = provision.PlanLimits(ctx, p.a, p.Target, file); err != nil {
		return err
	}
	users, err := provision.PlanUsers(ctx, p.a, p.Target, file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(users.Warnings.In(path)) {
		p.a.Notice("%s", strings.TrimSpace(line))
	}
	p.pruning = new(provision.Pruning)
	if p.prune {
		if p.pruning, err = provision.PlanPruning(ctx, p.a, p.Target, file, p.old, p.confirm.Answer()); err != nil {
			return err
		}
	}
	p.users = slices.Concat(users.Missing, users.Differing) // A new administrator comes before the demotion of the last one.
	p.file.Limits = p.limits.Proposed()
	p.file.Unchanged += p.limits.Unchanged + users.Unchanged
	p.file.Changes = append(p.limits.Changes(), p.file.Changes...)
	for _, u := range p.users {
		p.file.Changes = append(p.file.Changes, u.Change)
	}
	p.file.Changes = append(p.file.Changes, p.pruning.Changes...)
	return nil
}

// unforcedError is the refusal of a valid file that needs --force.
type unforcedError struct{ error }

func (e unforcedError) Unwrap() error { return e.error }

// check returns an error if brokers would refuse a change, or if it lacks consent.
func (p *applyPlan) check() (err error) {
	if len(p.file.Changes) == 0 {
		return nil
	}
	if err := provision.CheckAccess(p.cmd.Context(), p.a, p.Target, p.limits, p.pruning, p.users); err != nil {
		return err
	}
	define := &change.Define{Old: p.old, New: &p.file.Definitions, Raised: objectionsIn(p.file)}
	if p.define, err = p.confirm.Plan(p.cmd, p.a, p.Target, define); err != nil {
		return err
	}
	unconfirmed := p.define.Check()
	comesFirst := len(p.limits.Changes())+len(p.pruning.Changes) == 0 // Then the change itself is the check.
	if p.dryRun || unconfirmed != nil || !comesFirst {                // An invalid value comes first, because --force is no remedy for it.
		err = p.withLines(define.Try(p.cmd.Context(), p.define))
	}
	objects := unconfirmed != nil && len(define.Objections) > 0
	switch {
	case err != nil && (!objects || !protocol.NeedsForce(err)):
		return err
	case objects:
		return unforcedError{faultsOf(p.file, define.Objections, p.define)}
	case unconfirmed != nil:
		return unforcedError{fmt.Errorf("%w: this needs --force", unconfirmed)}
	}
	return nil
}

// withLines adds the lines of the file to the definitions that brokers have refused.
func (p *applyPlan) withLines(err error) error {
	if refused, ok := errors.AsType[*clusteradmin.RefusedError](err); ok {
		return p.file.Refused(refused)
	}
	return err
}

// objectionsIn returns the changes in a file that need consent, whatever the brokers say.
func objectionsIn(file *definitions.Plan) (all []change.Objection) {
	seen := map[string]bool{} // A change repeats if its object differs between broker groups.
	for _, c := range file.Changes {
		text := protocol.Say("%s %s %s", c.Kind, c.Name, c.Objection)
		if c.Objection != "" && !seen[text.String()] {
			seen[text.String()] = true
			all = append(all, change.Objection{What: c.Kind, Name: c.Name, Warning: safety.Warning{Kind: change.Objected, Phrase: text}})
		}
	}
	return all
}

// faultsOf returns the objections with their lines in the file, followed by the losses that --force would also accept.
func faultsOf(file *definitions.Plan, objections []change.Objection, plan *change.Plan) (faults definitions.Faults) {
	for _, o := range objections {
		text := o.String() + ": this needs --force"
		if o.Kind == safety.Unread || o.Kind == safety.Unchecked {
			text = command.RefuseLoss(safety.Warnings{o.Warning}).Error()
		}
		faults = append(faults, definitions.Fault{Line: file.Line(o.What, o.Name), Text: text})
	}
	for _, w := range plan.Reasons().Without(change.Objected) {
		faults = append(faults, definitions.Fault{Text: w.String() + ": this needs --force"})
	}
	return faults
}

// notify prints the consequences that have needed no consent, or have got it.
func (p *applyPlan) notify() {
	if p.define != nil {
		p.define.Costs().Without(change.Objected).Notify(p.a)
	}
}

// endDryRun prints the changes, and returns the result of the command. refusal is the result of check.
func (p *applyPlan) endDryRun(refusal error) error {
	unforced := errors.As(refusal, new(unforcedError)) || protocol.NeedsForce(refusal)
	if refusal != nil && !unforced {
		return refusal
	}
	if refusal == nil {
		p.notify()
	}
	if err := p.print(unforced || (len(p.pruning.Changes) > 0 && !p.confirm.Yes)); err != nil {
		return err
	}
	if p.exitCode && len(p.file.Changes) > 0 {
		return errors.Join(refusal, command.ErrDrift)
	}
	return refusal
}

// confirmPruning shows what would be removed, and asks. Even a removal that loses no message needs an answer, because
// the file may be incomplete.
func (p *applyPlan) confirmPruning(namespace string) error {
	if len(p.pruning.Changes) == 0 || p.confirm.Yes {
		return nil
	}
	for _, c := range p.pruning.Changes {
		_, _ = render.Fprintf(p.cmd.ErrOrStderr(), "  %s\n", p.sentence(c, true))
	}
	question := "Remove these from the namespace " + namespace + "?"
	if err := p.confirm.Confirm(p.cmd, change.Known{Asks: change.AskAlways}, question); err != nil {
		return err
	}
	return p.pruning.Accept(p.cmd.Context())
}

// execute applies the changes. Limits come first, because new topics may need higher ones. Deletions come last.
func (p *applyPlan) execute() error {
	if p.define == nil {
		return nil
	}
	ctx := p.cmd.Context()
	if err := p.limits.Apply(ctx, p.a, p.Target); err != nil {
		return fmt.Errorf("no topic, group or user was changed: %w", err)
	}
	if err := p.pruning.RemoveQuotas(ctx, p.a, p.Target); err != nil {
		return fmt.Errorf("no topic, group or user was changed: %w", err)
	}
	switch _, err := p.define.Apply(ctx); {
	case err != nil && len(p.limits.Changes()) > 0:
		return fmt.Errorf("limits and quotas are as in the file, but not the rest: %w", err)
	case err != nil:
		return p.withLines(err)
	}
	p.notify()
	if err := provision.ChangeUsers(ctx, p.a, p.Target, p.users); err != nil {
		return fmt.Errorf("topics, groups and settings are as in the file, but not all users: %w", err)
	}
	if err := p.pruning.RemoveRest(ctx, p.a, p.Target); err != nil {
		return fmt.Errorf("the file is applied, but not everything else is removed: %w", err)
	}
	return nil
}
