// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"slices"
	"strings"
)

// CheckTags returns an error if a consumer should not subscribe with a list of tags such as "TagA || TagB". The error is a
// *SyntaxError. RocketMQ accepts any text: "a | b" is a single tag, and so is an SQL92 expression with the expression type
// TAG. CheckTags rejects both, but accepts bars without a tag between them, which are harmless.
func CheckTags(expression string) error {
	if !strings.ContainsAny(expression, "|* ") {
		return nil // the usual case
	}
	tags := 0
	star := -1 // position of the tag "*"
	for at := 0; at <= len(expression); {
		part, _, _ := strings.Cut(expression[at:], "||")
		start, end := trim(expression, at, at+len(part))
		tag := expression[start:end]
		if i := strings.IndexByte(tag, '|'); i >= 0 {
			return newSyntaxError(expression, start+i, start+i+1, `"||" between tags`, "")
		}
		if isCondition(tag) {
			return newSyntaxError(expression, start, end, "a tag", "this is an SQL92 expression: set the expression type to SQL92")
		}
		if tag != "" {
			tags++
		}
		if tag == "*" {
			star = start
		}
		at += len(part) + len("||")
	}
	if star >= 0 && tags > 1 {
		return newSyntaxError(expression, star, star+1, "a tag", `"*" matches all messages and cannot be combined with tags`)
	}
	if tags == 0 && strings.Contains(expression, "|") {
		return newSyntaxError(expression, 0, len(expression), `a tag or "*"`, "")
	}
	return nil
}

// trim returns the bounds of s[start:end] without surrounding white space, as defined by Java's String.trim.
func trim(s string, start, end int) (int, int) {
	for start < end && s[start] <= ' ' {
		start++
	}
	for start < end && s[end-1] <= ' ' {
		end--
	}
	return start, end
}

// isCondition reports whether a tag looks like an SQL92 expression: it is a valid one, or has an operator between spaces.
// Tags such as "env=prod" and "New York" do not.
func isCondition(tag string) bool {
	words := strings.Fields(tag)
	if len(words) < 3 {
		return false
	}
	return slices.ContainsFunc(words, func(w string) bool {
		return slices.Contains([]string{"=", "==", "<>", "!=", "<", "<=", ">", ">="}, w)
	}) || Check(tag) == nil
}
