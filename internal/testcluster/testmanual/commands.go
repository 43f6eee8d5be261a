// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package testmanual finds the commands in the pages of the manual, so that tests can check and run them.
package testmanual

import (
	"regexp"
	"strings"
)

var (
	// code matches a code block, or code within a sentence. The groups are the content of each.
	code = regexp.MustCompile("(?s)```\\w*\n(.*?)```|`([^`]+)`")
	// commandLine matches a line that runs goddard, after an optional prompt and variables. The group leaves those out.
	commandLine = regexp.MustCompile(`^\s*(?:\$ )?(?:[A-Z_]+=\S* )*\s*(goddard [a-z-].*)`)
)

// Commands returns the goddard commands of a Markdown text in their order, from both its code blocks and its sentences.
// Each command is one line, without its comment.
func Commands(text string) []string {
	var commands []string
	for _, m := range code.FindAllStringSubmatch(text, -1) {
		block := strings.ReplaceAll(m[1], "\\\n", " ")
		inline := strings.ReplaceAll(m[2], "\n", " ")
		for line := range strings.Lines(block + inline) {
			if found := commandLine.FindStringSubmatch(line); found != nil {
				command, _, _ := strings.Cut(found[1], " # ")
				commands = append(commands, strings.Join(strings.Fields(command), " "))
			}
		}
	}
	return commands
}
