// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package manual_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/testmanual"
)

// The commands of these pages exist, with their flags. This also covers those that no test can run as they are, because
// they need a Java broker or a package, or have placeholders.
func TestCommandsOfTheFirstPagesExist(t *testing.T) {
	t.Parallel()
	root := cli.Commands()
	pages, _ := filepath.Glob("../../../docs/start/*.md")
	for _, page := range append(pages, "../../../README.md", "../../../docs/rocketmq/migration.md", "../../../docs/operate/on-call.md", "../../../docs/reference/known-limits.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		commands := testmanual.Commands(string(text))
		if len(commands) == 0 {
			t.Errorf("%s: no command is recognized", page)
		}
		for _, line := range commands {
			if err := checkCommand(root, line); err != nil {
				t.Errorf("%s: %s: %v", page, line, err)
			}
		}
	}
}

func TestWrongCommandsAreFound(t *testing.T) {
	t.Parallel()
	root := cli.Commands()
	for text, wrong := range map[string]bool{
		"Run `goddard topic\ncreate orders --queues=1 -n HOST`.":         false,
		"```sh\nA=b goddard topic list \\\n  --long   # or --short\n```": false,
		"Run `goddard topics`.":                                            true,
		"Run `goddard topic make orders`.":                                 true,
		"```console\n$ goddard topic list -Z\n```":                         true,
		"```sh\ngoddard topic create orders \\\n  --no-such-flag 1\n```\n": true,
	} {
		commands := testmanual.Commands(text)
		if len(commands) != 1 {
			t.Fatalf("%q has the commands %q, want one", text, commands)
		}
		if err := checkCommand(root, commands[0]); (err != nil) != wrong {
			t.Errorf("%q: error %v, want one = %t", text, err, wrong)
		}
	}
}

// checkCommand returns an error if a command line names a command or a flag that does not exist.
func checkCommand(root *cobra.Command, line string) error {
	command, words := root, strings.Fields(line)[1:]
	if words[0] == "mqbroker" { // The program translates the name of this script before it looks for a command.
		return nil
	}
	for len(words) > 0 && command.HasSubCommands() && !strings.HasPrefix(words[0], "-") {
		i := slices.IndexFunc(command.Commands(), func(c *cobra.Command) bool { return c.Name() == words[0] })
		if i < 0 {
			return fmt.Errorf("%s has no command %s", command.CommandPath(), words[0])
		}
		command, words = command.Commands()[i], words[1:]
	}
	flags := command.Flags()
	flags.AddFlagSet(command.InheritedFlags())
	flags.AddFlagSet(command.PersistentFlags())
	for _, word := range words {
		name, _, _ := strings.Cut(word, "=")
		unknownLong := strings.HasPrefix(name, "--") && flags.Lookup(name[2:]) == nil
		unknownShort := len(name) == 2 && name[0] == '-' && flags.ShorthandLookup(name[1:]) == nil
		if unknownLong || unknownShort {
			return fmt.Errorf("%s has no flag %s", command.CommandPath(), name)
		}
	}
	return nil
}
