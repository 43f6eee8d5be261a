// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// errDeclined is returned if the user did not answer yes.
var errDeclined = errors.New("nothing was changed")

// Confirmation is a question to the user before a change that cannot be undone. Without a terminal, as in scripts,
// there is no question: a change that loses messages then needs --yes, and any other is made.
type Confirmation struct{ Yes bool }

// AddTo adds --yes to a command that loses no messages, or only those that another flag gives up.
func (c *Confirmation) AddTo(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&c.Yes, "yes", "y", false,
		"do not ask for confirmation; without a terminal, the command never asks")
}

// AddForLoss adds --yes to a command that can lose messages.
func (c *Confirmation) AddForLoss(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&c.Yes, "yes", "y", false,
		"do not ask for confirmation; without a terminal, this is needed if messages would be lost")
}

// AddForcing adds --yes and --force, which mean the same, to a command whose change can remove unread messages.
func (c *Confirmation) AddForcing(cmd *cobra.Command, usage string) {
	cmd.Flags().BoolVar(&c.Yes, "force", false, usage)
	cmd.Flags().BoolVarP(&c.Yes, "yes", "y", false, "do not ask for confirmation, and force the change like --force")
}

// Plan returns the plan of a change, with the answer that the flags give.
func (c *Confirmation) Plan(cmd *cobra.Command, a *admin.Conn, t admin.Target, what change.Change) (*change.Plan, error) {
	var answer change.Answer
	if c.Yes {
		answer = change.Yes
	}
	return change.Make(cmd.Context(), a, t, what, answer)
}

// Settle returns nil if a plan may be applied. On a terminal, it asks the question, and asks again while the change
// would lose more than the user has seen. It returns the costs that it has not shown.
func (c *Confirmation) Settle(cmd *cobra.Command, plan *change.Plan, question string) (unseen safety.Warnings, err error) {
	if !c.Needed(cmd) || !plan.WorthQuestion() {
		if err := plan.Check(); err != nil {
			return nil, needsYes(cmd, err)
		}
		return plan.Costs(), nil
	}
	for plan.WorthQuestion() {
		if plan.Repeats() || plan.Outdated {
			cmd.PrintErrln("goddard: the consequences have changed meanwhile")
		}
		if err := printPlan(cmd.ErrOrStderr(), plan); err != nil {
			return nil, err
		}
		if err := c.Ask(cmd, question); err != nil {
			return nil, err
		}
		if err := plan.Accept(cmd.Context()); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// Require is for a loss that has no plan. It asks the question on a terminal, and otherwise fails without --yes.
func (c *Confirmation) Require(cmd *cobra.Command, question string) error {
	switch {
	case c.Yes:
		return nil
	case c.Needed(cmd):
		return c.Ask(cmd, question)
	}
	return needsYes(cmd, fmt.Errorf("%w, because there is no terminal to ask %q", errDeclined, question))
}

// needsYes adds the remedy to the refusal of a change.
func needsYes(cmd *cobra.Command, err error) error {
	flag := "--yes"
	if cmd.Flags().Lookup("force") != nil {
		flag = "--force"
	}
	return fmt.Errorf("%w. To make the change anyway, repeat '%s' with %s", err, cmd.CommandPath(), flag)
}

// printPlan prints one line for each consequence of a plan, the losses first.
func printPlan(w io.Writer, plan *change.Plan) error {
	var texts []safety.Text
	for _, item := range slices.Concat(plan.Lost, plan.Effects, plan.Stays) {
		texts = append(texts, item.Sentence())
	}
	for _, warning := range plan.Remarks() {
		texts = append(texts, warning.Text)
	}
	for _, text := range texts {
		if _, err := render.Fprintf(w, "  %s\n", text.String()); err != nil {
			return err
		}
	}
	return nil
}

// Preview prints the plan of a dry run, after the lines for the brokers. Beside JSON, it goes to standard error.
func Preview(cmd *cobra.Command, output string, plan *change.Plan) error {
	if output == "json" {
		return printPlan(cmd.ErrOrStderr(), plan)
	}
	return printPlan(cmd.OutOrStdout(), plan)
}

// DryRunFlag adds --dry-run to a command that changes something.
func DryRunFlag(cmd *cobra.Command, dryRun *bool) {
	cmd.Flags().BoolVar(dryRun, "dry-run", false, "only show what would change")
}

// Needed reports whether the command must ask.
func (c *Confirmation) Needed(cmd *cobra.Command) bool {
	return !c.Yes && render.IsTerminal(cmd.InOrStdin())
}

// Ask prints a yes-or-no question and reads the answer.
func (c *Confirmation) Ask(cmd *cobra.Command, question string) error {
	BeginWork(cmd)
	cmd.PrintErrf("%s [y/N] ", question)
	answer, err := readLine(cmd.InOrStdin())
	if err != nil || !render.IsTerminal(cmd.InOrStdin()) { // no terminal has echoed a line break
		cmd.PrintErrln()
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return errDeclined
	}
	return nil
}

// readLine reads one line byte by byte, so that the rest of the input remains for the next question. If the
// input ends without a line break, readLine returns the text together with io.EOF.
func readLine(in io.Reader) (string, error) {
	var line []byte
	for b := make([]byte, 1); ; {
		n, err := in.Read(b)
		switch {
		case n == 1 && b[0] != '\n':
			line = append(line, b[0])
		case n == 1:
			return string(line), nil
		case err != nil:
			return string(line), err
		}
	}
}

// Insist is like Require, but also reads the answer from a pipe.
func (c *Confirmation) Insist(cmd *cobra.Command, question string) error {
	if c.Yes {
		return nil
	}
	if err := c.Ask(cmd, question); err != nil {
		return fmt.Errorf("%w: answer y, or add --yes", err)
	}
	return nil
}
