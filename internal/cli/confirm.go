// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin/safety"
)

// errDeclined is returned if the user did not answer yes.
var errDeclined = errors.New("nothing was changed")

// confirmation is a question to the user before a change that cannot be undone. Without a terminal, as in scripts,
// there is no question.
type confirmation struct{ yes bool }

func (c *confirmation) addTo(cmd *cobra.Command) {
	cmd.Flags().BoolVarP(&c.yes, "yes", "y", false, "change without a question; without a terminal, there is never one")
}

// dryRunFlag adds --dry-run to a command that changes something.
func dryRunFlag(cmd *cobra.Command, dryRun *bool) {
	cmd.Flags().BoolVar(dryRun, "dry-run", false, "only show what would change")
}

// needed reports whether the command must ask.
func (c *confirmation) needed(cmd *cobra.Command) bool { return !c.yes && isTerminal(cmd.InOrStdin()) }

// ask prints a yes-or-no question and reads the answer.
func (c *confirmation) ask(cmd *cobra.Command, question string) error {
	cmd.PrintErrf("%s [y/N] ", question)
	answer, err := readLine(cmd.InOrStdin())
	if err != nil {
		return err
	}
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return errDeclined
	}
	return nil
}

// readLine reads one line byte by byte, so that the rest of the input remains for the next question.
func readLine(in io.Reader) (string, error) {
	var line []byte
	for b := make([]byte, 1); ; {
		n, err := in.Read(b)
		switch {
		case n == 1 && b[0] != '\n':
			line = append(line, b[0])
		case n == 1, errors.Is(err, io.EOF):
			return string(line), nil
		case err != nil:
			return "", err
		}
	}
}

// isTerminal reports whether the input is a terminal.
func isTerminal(in io.Reader) bool {
	file, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := file.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	nothing, err := os.Stat(os.DevNull) // also a character device
	return err != nil || !os.SameFile(info, nothing)
}

// askDespite asks a question if there are warnings, and shows them before it.
func (c *confirmation) askDespite(cmd *cobra.Command, warnings safety.Warnings, question string) error {
	if len(warnings) == 0 {
		return nil
	}
	for _, w := range slices.Backward(warnings) {
		text := w.String()
		question = strings.ToUpper(text[:1]) + text[1:] + ". " + question
	}
	return c.ask(cmd, question)
}
