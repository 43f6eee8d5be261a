// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"regexp"
	"strings"
)

// javaOption matches the next option for a JVM. Its alternatives are a quoted option, a property with a quoted value,
// and a plain word. A closing quote counts only at the end of a word.
var javaOption = regexp.MustCompile(`("[^"]*"|'[^']*')(?:\s|$)|([^\s"'=]+=)("[^"]*"|'[^']*')(?:\s|$)|\S+`)

// nextOption matches the start of a further option within quotes.
var nextOption = regexp.MustCompile(`\s-`)

// splitOptions splits the value of a variable such as JAVA_OPT into options.
//
// RocketMQ's scripts split the value at white space and keep all quotes, so a password may contain quotes. People
// nevertheless write quotes around a value, an option or the whole list, and compose files pass them on. splitOptions
// removes the quotes in these three places, and keeps all others.
func splitOptions(text string) []string {
	var options []string
	for _, match := range javaOption.FindAllStringSubmatch(text, -1) {
		word, quoted, key, quotedValue := match[0], match[1], match[2], match[3]
		switch {
		case nextOption.MatchString(quoted):
			options = append(options, splitOptions(unquote(quoted))...)
		case quoted != "":
			options = append(options, strings.TrimSpace(unquote(quoted)))
		case key != "" && nextOption.MatchString(quotedValue): // a quote must not hide the options that follow it
			options = append(options, strings.Fields(word)...)
		case key != "":
			options = append(options, key+unquote(quotedValue))
		default:
			options = append(options, strings.TrimLeft(word, `"'`))
		}
	}
	return options
}

// unquote removes the first and the last byte.
func unquote(quoted string) string { return quoted[1 : len(quoted)-1] }
