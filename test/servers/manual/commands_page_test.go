// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package manual_test

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/goddard-mq/goddard/internal/cli"
)

func TestCommandsPageIsCurrent(t *testing.T) {
	t.Setenv("GODDARD_DATA", "") // This variable changes the default of a flag.
	checkPage(t, "../../../docs/reference/commands.md", commandsPage(cli.Commands()))
}

func TestHelpTextBecomesMarkdown(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ situation, help, want string }{
		{"characters with a meaning", "a <b> | Topic:* [c]", `a &lt;b&gt; &#124; Topic:\* \[c\]`},
		{"a quoted command", "See 'goddard acl check --help'.", "See `goddard acl check --help`."},
		{"flags", "--all and (-n) but not dead-letter", "`--all` and (`-n`) but not dead-letter"},
		{"columns", "Kinds:\n  a  <x>\n  b  y\nEnd.", "Kinds:\n\n```text\n  a  <x>\n  b  y\n```\n\nEnd."},
		{"a list", "Steps:\n\n1. One\n   more\n2. Two", "Steps:\n\n1. One\n   more\n2. Two"},
	} {
		if got := helpAsMarkdown(row.help); got != row.want {
			t.Errorf("%s: got %q, want %q", row.situation, got, row.want)
		}
	}
}

func TestSharedFlagsAreDescribedOnce(t *testing.T) {
	t.Parallel()
	root := &cobra.Command{Use: "goddard"}
	add := func(name, flag, usage string) {
		cmd := &cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}}
		cmd.Flags().Bool(flag, false, usage)
		root.AddCommand(cmd)
	}
	for i := range sharedFrom {
		add(fmt.Sprint("list", i), "all", "the usual meaning")
	}
	add("purge", "all", "another meaning")
	add("server", "dev", "a flag of servers")
	add("broker", "dev", "a flag of servers")
	add("bench", "queues", "a flag of topics")
	topic := &cobra.Command{Use: "topic"}
	root.AddCommand(topic)
	for _, name := range []string{"create", "update"} {
		cmd := &cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}}
		cmd.Flags().Bool("queues", false, "a flag of topics")
		topic.AddCommand(cmd)
	}
	page := commandsPage(root)
	for text, want := range map[string]int{
		"the usual meaning":                      1,
		"another meaning":                        1,
		"a flag of servers":                      1,
		"[Shared flags](#shared-flags): `--all`": sharedFrom,
		"(#goddard-server): `--dev`":             1,
		"a flag of topics":                       2,
		"(#goddard-topic-create): `--queues`":    1,
	} {
		if got := strings.Count(page, text); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", text, got, want, page)
		}
	}
}

// sharedFrom is the number of commands from which a flag is described only once, among the shared flags.
const sharedFrom = 5

// flagItem is a flag as the help shows it. Two flags are the same only if their types, defaults and descriptions are too.
type flagItem struct{ name, markdown string }

// commandsPage returns a table of the top commands, the shared flags, and a section for each command.
func commandsPage(root *cobra.Command) string {
	var page strings.Builder
	var commands []*cobra.Command
	page.WriteString("## Contents\n")
	// Commands without a group come last, as in the help.
	for _, group := range append(root.Groups(), &cobra.Group{Title: "Other commands:"}) {
		fmt.Fprintf(&page, "\n**%s**\n\n", strings.TrimSuffix(group.Title, ":"))
		for _, cmd := range root.Commands() {
			if cmd.GroupID == group.ID && cmd.IsAvailableCommand() {
				fmt.Fprintf(&page, "- %s: %s\n", commandLink(cmd), proseAsMarkdown(cmd.Short))
				commands = append(commands, withSubcommands(cmd)...)
			}
		}
	}
	server, _, _ := root.Find([]string{"server"})
	shared := sharedFlags(commands, flagsOf(server))
	page.WriteString("\n## Shared flags\n\nEach command names those of these flags that it has.\n\n")
	for _, flag := range shared {
		page.WriteString(flag.markdown)
	}
	var family []*cobra.Command // the commands so far that have the same top command
	for _, cmd := range commands {
		if cmd.Parent() == root {
			family = nil
		}
		models := family
		if cmd != server {
			models = append([]*cobra.Command{server}, family...)
		}
		page.WriteString(commandSection(cmd, shared, models))
		family = append(family, cmd)
	}
	return page.String()
}

// forMaintainers is the command whose subcommands the page only names, because they describe the formats of files.
const forMaintainers = "dump"

// withSubcommands returns a command, followed by the commands below it that have a section.
func withSubcommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && cmd.Name() != forMaintainers {
			all = append(all, withSubcommands(sub)...)
		}
	}
	return all
}

func commandLink(cmd *cobra.Command) string {
	return fmt.Sprintf("[%s](#%s)", cmd.Name(), strings.ReplaceAll(cmd.CommandPath(), " ", "-"))
}

// sharedFlags returns the flags that many commands have, except those of the server. If a name has several meanings, only
// the most frequent one is shared.
func sharedFlags(commands []*cobra.Command, ofServer []flagItem) []flagItem {
	uses := map[flagItem]int{}
	for _, cmd := range commands {
		for _, flag := range flagsOf(cmd) {
			uses[flag]++
		}
	}
	maps.DeleteFunc(uses, func(flag flagItem, n int) bool { return n < sharedFrom || slices.Contains(ofServer, flag) })
	flags := slices.SortedFunc(maps.Keys(uses), func(a, b flagItem) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(uses[b], uses[a]), cmp.Compare(a.markdown, b.markdown))
	})
	return slices.CompactFunc(flags, func(a, b flagItem) bool { return a.name == b.name })
}

// commandSection returns the description, the usage, the flags and the examples of a command. It only names the flags
// that are shared, or that one of the models has too, and links to the first such model.
func commandSection(cmd *cobra.Command, shared []flagItem, models []*cobra.Command) string {
	blocks := []string{
		strings.Repeat("#", len(strings.Fields(cmd.CommandPath()))) + " " + cmd.CommandPath(),
		helpAsMarkdown(cmp.Or(cmd.Long, cmd.Short+".")),
	}
	addList := func(title string, items []string) {
		if len(items) > 0 {
			blocks = append(blocks, title+": "+strings.Join(items, ", "))
		}
	}
	var subcommands []string
	for _, sub := range cmd.Commands() {
		switch {
		case !sub.IsAvailableCommand():
		case cmd.Name() == forMaintainers:
			subcommands = append(subcommands, "`"+sub.Name()+"`")
		default:
			subcommands = append(subcommands, commandLink(sub))
		}
	}
	addList("Commands", subcommands)
	// Without arguments, the usage would only repeat the heading.
	if strings.Contains(cmd.Use, " ") {
		blocks = append(blocks, "Usage: `"+strings.TrimSuffix(cmd.UseLine(), " [flags]")+"`")
	}
	if len(cmd.Aliases) > 0 {
		blocks = append(blocks, "Aliases: `"+strings.Join(cmd.Aliases, "`, `")+"`")
	}
	var own string
	var sharedNames []string
	namesByModel := make([][]string, len(models))
	for _, flag := range flagsOf(cmd) {
		model := slices.IndexFunc(models, func(other *cobra.Command) bool { return slices.Contains(flagsOf(other), flag) })
		switch name := "`--" + flag.name + "`"; {
		case slices.Contains(shared, flag):
			sharedNames = append(sharedNames, name)
		case model >= 0:
			namesByModel[model] = append(namesByModel[model], name)
		default:
			own += flag.markdown
		}
	}
	if own != "" {
		blocks = append(blocks, strings.TrimSuffix(own, "\n"))
	}
	for i, model := range models {
		addList("Flags as for "+commandLink(model), namesByModel[i])
	}
	addList("[Shared flags](#shared-flags)", sharedNames)
	if cmd.Example != "" {
		blocks = append(blocks, "```sh"+strings.ReplaceAll("\n"+cmd.Example, "\n  ", "\n")+"\n```")
	}
	return "\n" + strings.Join(blocks, "\n\n") + "\n"
}

// flagsOf returns the flags that the help of a command shows, without those that it inherits.
func flagsOf(cmd *cobra.Command) (flags []flagItem) {
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		// Package pflag formats the line, so that types and defaults are the same as in the help.
		single := pflag.NewFlagSet("", pflag.ContinueOnError)
		single.AddFlag(flag)
		syntax, text, shown := strings.Cut(strings.TrimSpace(single.FlagUsages()), "  ")
		if shown {
			text = proseAsMarkdown(strings.Join(strings.Fields(text), " "))
			flags = append(flags, flagItem{flag.Name, fmt.Sprintf("- `%s`: %s\n", syntax, text)})
		}
	})
	return flags
}

var (
	// numberedItem matches the first line of an item in a numbered list.
	numberedItem = regexp.MustCompile(`^\d+\. `)
	// codeInProse matches a quoted command line, or a flag together with the character before the flag.
	codeInProse = regexp.MustCompile(`'(goddard [^']*)'|(^|[\s(])(--?[a-z][a-z-]*(?:=[\w-]+)?)`)
	// markdownEscaper escapes the characters that have a meaning in Markdown.
	markdownEscaper = strings.NewReplacer(
		"<", "&lt;", ">", "&gt;", "|", "&#124;", "*", `\*`, "[", `\[`, "]", `\]`, "`", "\\`", `\`, `\\`)
)

// helpAsMarkdown converts the description of a command. Indented lines are aligned in columns, so they become a code
// block, unless they continue an item of a numbered list.
func helpAsMarkdown(help string) string {
	var blocks []string
	for paragraph := range strings.SplitSeq(help, "\n\n") {
		isList := numberedItem.MatchString(paragraph)
		inColumns := func(line string) bool { return !isList && strings.HasPrefix(line, "  ") }
		for lines := strings.Split(paragraph, "\n"); len(lines) > 0; {
			end := 1
			for end < len(lines) && inColumns(lines[end]) == inColumns(lines[0]) {
				end++
			}
			text := strings.Join(lines[:end], "\n")
			if inColumns(lines[0]) {
				blocks = append(blocks, "```text\n"+text+"\n```")
			} else {
				blocks = append(blocks, proseAsMarkdown(text))
			}
			lines = lines[end:]
		}
	}
	return strings.Join(blocks, "\n\n")
}

// proseAsMarkdown marks command lines and flags as code, and escapes the other text.
func proseAsMarkdown(text string) string {
	var out strings.Builder
	done := 0
	for _, match := range codeInProse.FindAllStringSubmatchIndex(text, -1) {
		proseEnd := match[0]
		code := match[2:4] // the command line, without its quotes
		if code[0] < 0 {
			code = match[6:8] // the flag
			proseEnd = code[0]
		}
		out.WriteString(markdownEscaper.Replace(text[done:proseEnd]))
		out.WriteString("`" + text[code[0]:code[1]] + "`")
		done = match[1]
	}
	return out.String() + markdownEscaper.Replace(text[done:])
}
