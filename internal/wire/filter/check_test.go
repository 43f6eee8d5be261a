// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// What compiles in RocketMQ but delivers nothing, or something else than was meant, is refused with place and reason.
func TestCheck(t *testing.T) {
	t.Parallel()
	tests := []struct{ expression, fault string }{
		{"a = 5", ""},
		{"a > 5 AND b IS NOT NULL OR NOT (c = 'x') AND d NOT IN ('1', '2')", ""},
		{"a BETWEEN -5 AND 5 AND b = - 7", ""},
		{"TRUE", ""},
		{"1 = 1 AND a = 5", ""},
		{"1 = 2 OR a = 5", ""},
		{"a = TRUE AND (b > 3) = TRUE AND c = (d = 4)", ""},
		{"a = 5 /* why */", ""},
		{"a LIKE 'x%' ", `column 3: found "LIKE", want AND, OR, a comparison or the end (LIKE is not supported`},

		{"foo(a) = 5", `column 4: found "(", want AND, OR, a comparison or the end (functions are not supported)`},
		{"a = 1 AND foo(b) = 5", `column 14: found "(", want a comparison (functions are not supported)`},
		{"a = 1 AND b LIKE 'x'", `column 13: found "LIKE", want a comparison (LIKE is not supported`},
		{"a = 1 b = 2", `column 7: found "b"`},
		{"(a = 1)) AND b = 2", `column 8: found ")", want AND, OR, a comparison or the end (there is no opening parenthesis)`},
		{"a = 007", `column 6: found "0"`},
		{"a = 1 -- why", `column 7: found "-"`},
		{"a = 1 OR paid", `column 10: found "paid", want a comparison, as a property alone is never true`},
		{"TagA", `found "TagA", want a comparison, as a property alone is never true (TagA = 'value', or TagA IS NOT NULL; a message with the tag is found with TAGS = 'TagA')`},
		{"NOT a = 1", `column 5: found "a", want a comparison, as a property alone is never true (NOT binds tighter`},
		{"(a > 5) = 1", `column 11: found "1", want a condition`},
		{"(a > 5) <> 'x'", `column 12: found "'x'", want a condition`},
		{"TRUE = a", `column 8: found "a", want a condition`},
		{"1 = (a > 5)", `column 1: found "1"`},
		{"-a = 1", `column 2: found "a", want a number after the sign`},
		{"a > - - b", `column 9: found "b", want a number after the sign`},
		{"a CONTAINS ''", `column 12: found "''", want a string that is not empty`},
		{"FALSE", `column 1: found "FALSE", want a condition that a message can fulfil`},
		{"NULL", `column 1: found "NULL"`},
		{"a = 1 AND 1 = 2", `column 11: found "1 = 2"`},
		{"a >", `column 4: found the end`},
		{"", `column 1: found the end`},
	}
	for _, tt := range tests {
		err := Check(tt.expression)
		if (err != nil) != (tt.fault != "") || err != nil && !strings.Contains(err.Error(), tt.fault) {
			t.Errorf("%s: %v, want %q", tt.expression, err, tt.fault)
		}
	}
}

func TestMaxCost(t *testing.T) {
	t.Parallel()
	list := func(condition string, n int) string { return strings.Repeat(condition+" OR ", n-1) + condition }
	tests := []struct {
		what, expression string
		accepted         bool
	}{
		{"4096 conditions", list("a=1", 4096), true},
		{"4097 conditions", list("a=1", 4097), false},
		{"200 searches", list("a CONTAINS 'x'", 200), true},
		{"300 searches", list("a CONTAINS 'x'", 300), false},
		{"a list of 8000 values", "a IN (" + strings.Repeat("'12345',", 7999) + "'1')", true},
	}
	for _, tt := range tests {
		e, err := Compile(tt.expression)
		if (err == nil) != tt.accepted {
			t.Errorf("%s: %v", tt.what, err)
		}
		if err != nil && !strings.Contains(err.Error(), fmt.Sprintf("at most %d conditions", MaxCost)) {
			t.Errorf("%s: %v", tt.what, err)
		}
		if err == nil && e.Cost() > MaxCost {
			t.Errorf("%s costs %d", tt.what, e.Cost())
		}
	}
}

// The dearest expressions on the longest property: a log for people, as time proves nothing on a busy machine.
func BenchmarkMaxCost(b *testing.B) {
	for _, tt := range []struct{ condition, value string }{
		{"a CONTAINS 'aaaaaaab'", strings.Repeat("a", 32_000)},
		{"a = 5", strings.Repeat("0", maxNumberText)},
		{"a > 5.5", strings.Repeat("7", maxNumberText)},
		{"a IN ('1','2','3','4','5','6','7','8')", strings.Repeat("7", 32_000)},
		{"a = b", strings.Repeat("a", 16_000)},
	} {
		n := 1
		for n < MaxCost && len(tt.condition)*n < MaxLength-1000 {
			if _, err := Compile(strings.Repeat(tt.condition+" OR ", n) + tt.condition); err != nil {
				break
			}
			n += 100
		}
		e := compile(b, strings.Repeat(tt.condition+" OR ", max(n-101, 1))+tt.condition)
		properties := []byte("a\x01" + tt.value + "\x02b\x01" + tt.value[1:] + "b\x02")
		b.Run(tt.condition, func(b *testing.B) {
			for b.Loop() {
				e.Test(properties)
			}
			b.ReportMetric(float64(b.Elapsed()/time.Microsecond)/float64(b.N), "us/message")
		})
	}
}

func TestCheckTags(t *testing.T) {
	t.Parallel()
	tests := []struct{ expression, fault string }{
		{"", ""}, {"*", ""}, {" * ", ""}, {"TagA", ""}, {"TagA || TagB", ""}, {"TagA||TagB", ""}, {"a||", ""}, {"||a", ""}, {" ", ""},
		{"New York || env=prod", ""}, {"标签 || 😀", ""}, {"a-b.c || **", ""},
		{"a | b", `column 3: found "|", want "||" between tags`},
		{"a|b", `column 2: found "|"`},
		{"a || b | c", `column 8: found "|"`},
		{"a ||| b", `column 5: found "|"`},
		{"*||x", `column 1: found "*", want a tag ("*" matches all messages and cannot be combined with tags)`},
		{"x || * ", `column 6: found "*"`},
		{"||", `column 1: found "||", want a tag or "*"`},
		{"a > 5", `column 1: found "a > 5", want a tag (this is an SQL92 expression`},
		{"price > '5'", `found "price > '5'"`},
		{"TagA || a IS NOT NULL", `column 9: found "a IS NOT NULL"`},
	}
	for _, tt := range tests {
		err := CheckTags(tt.expression)
		if (err != nil) != (tt.fault != "") || err != nil && !strings.Contains(err.Error(), tt.fault) {
			t.Errorf("%q: %v, want %q", tt.expression, err, tt.fault)
		}
	}
}
