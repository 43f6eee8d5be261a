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
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// errDeclined is returned if the user did not answer yes.
var errDeclined = errors.New("nothing was changed")

// Confirmation is a question to the user before a change that cannot be undone. Without a terminal, as in scripts,
// there is no question: a change that loses messages then needs --yes, and any other is made.
type Confirmation struct {
	Yes bool
	// ReadsPipe lets the command ask without a terminal, too.
	ReadsPipe bool
}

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
	return change.Make(cmd.Context(), a, t, what, c.Answer())
}

// Answer returns the answer that the flags give.
func (c *Confirmation) Answer() change.Answer {
	if c.Yes {
		return change.Yes
	}
	return change.Answer{}
}

// Settle returns nil if a plan may be applied. On a terminal, it asks the question, and asks again while the change
// would do more than the user has seen. It returns the costs that it has not shown.
func (c *Confirmation) Settle(cmd *cobra.Command, plan *change.Plan, question string) (unseen safety.Warnings, err error) {
	err = c.SettleOrShow(cmd, plan, question, func() error {
		unseen = plan.Costs()
		return nil
	})
	if err != nil {
		return nil, err
	}
	return unseen, nil
}

// SettleOrShow is like Settle, but calls show if no question shows the plan, also before a refusal.
func (c *Confirmation) SettleOrShow(cmd *cobra.Command, plan *change.Plan, question string, show func() error) error {
	canAsk := c.ReadsPipe || render.IsTerminal(cmd.InOrStdin())
	if !canAsk || !plan.WorthQuestion() {
		if err := show(); err != nil {
			return err
		}
		if plan.Asks == change.AskAlways && plan.Check() != nil {
			return needsYes(cmd, fmt.Errorf("%w, because there is no terminal to ask %q", errDeclined, question))
		}
		return Unasked(cmd, plan)
	}
	for plan.WorthQuestion() {
		if plan.Repeats() || plan.Outdated {
			cmd.PrintErrln("goddard: the consequences have changed meanwhile")
		}
		if err := printPlan(cmd.ErrOrStderr(), plan); err != nil {
			return err
		}
		if err := c.ask(cmd, question); err != nil {
			return err
		}
		if err := plan.Accept(cmd.Context()); err != nil {
			return err
		}
	}
	return nil
}

// Confirm returns nil if the caller may make a change that it describes and executes itself.
func (c *Confirmation) Confirm(cmd *cobra.Command, what change.Known, question string) error {
	plan, err := c.Plan(cmd, nil, admin.Target{}, &what)
	if err == nil {
		_, err = c.Settle(cmd, plan, question)
	}
	return err
}

// Unasked returns nil if a plan may be applied without a question.
func Unasked(cmd *cobra.Command, plan *change.Plan) error {
	if err := plan.Check(); err != nil {
		return needsYes(cmd, err)
	}
	return nil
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
	var texts []*protocol.Phrase
	for _, item := range slices.Concat(plan.Lost, plan.Effects, plan.Stays) {
		texts = append(texts, item.Sentence())
	}
	for _, warning := range plan.Remarks() {
		texts = append(texts, warning.Phrase)
	}
	for _, text := range texts {
		if _, err := render.Fprintf(w, "  %s\n", text.String()); err != nil {
			return err
		}
	}
	return nil
}

// Preview prints a plan as text. Beside JSON, it goes to standard error.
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

// ask prints a yes-or-no question and reads the answer.
func (c *Confirmation) ask(cmd *cobra.Command, question string) error {
	BeginWork(cmd)
	cmd.PrintErrf("%s [y/N] ", question)
	answer, err := readLine(cmd.InOrStdin())
	if err != nil || !render.IsTerminal(cmd.InOrStdin()) { // no terminal has echoed a line break
		cmd.PrintErrln()
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch answer = strings.ToLower(strings.TrimSpace(answer)); {
	case answer == "y" || answer == "yes":
		return nil
	case c.ReadsPipe:
		return fmt.Errorf("%w: answer y, or add --yes", errDeclined)
	}
	return errDeclined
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
