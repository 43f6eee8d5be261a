// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"slices"
	"strconv"
	"strings"
)

// op is the operation of a node.
type op uint8

const (
	opConstant op = iota
	opProperty    // the value of a property
	opNegate      // -left

	// The following operations return true, false or null.

	opNot       // of left
	opAnd       // of all operands
	opOr        // of all operands
	opEqual     // left, right
	opUnequal   // left, right
	opIsNull    // of left
	opIsNotNull // of left
	opLess      // left, right; likewise the next three
	opLessEqual
	opGreater
	opGreaterEqual
	opBetween // left; operands are the lowest and the highest value
	opNotBetween
	opIn // left is a property
	opNotIn
	opContains // left; constant is the string to find
	opNotContains
	opStartsWith
	opNotStartsWith
	opEndsWith
	opNotEndsWith
)

// node is a node of a compiled expression. It is immutable.
type node struct {
	op          op
	direct      bool   // compares a property with a constant: see isDirect
	depth       uint16 // 1 for a leaf
	slot        uint16 // opProperty: index of the name
	left, right *node
	operands    []*node
	constant    value
	in          *texts
}

// texts is the list of strings after IN.
type texts struct {
	list    []string
	longest int                 // bytes
	set     map[string]struct{} // only for long lists
}

// longList is the length from which a list is searched by hash.
const longList = 8

func newTexts(list []string) *texts {
	t := &texts{list: list}
	for _, s := range list {
		t.longest = max(t.longest, len(s))
	}
	if len(list) >= longList {
		t.set = make(map[string]struct{}, len(list))
		for _, s := range list {
			t.set[s] = struct{}{}
		}
	}
	return t
}

func (t *texts) has(b []byte) bool {
	if len(b) > t.longest {
		return false // avoids hashing a long value
	}
	if t.set != nil {
		_, ok := t.set[string(b)]
		return ok
	}
	return slices.Contains(t.list, string(b))
}

// isDirect reports whether the node compares a property with a constant number or string.
func (n *node) isDirect() bool {
	if n.op != opEqual && n.op != opUnequal && (n.op < opLess || n.op > opGreaterEqual) || n.left.op != opProperty || n.right.op != opConstant {
		return false
	}
	return n.right.constant.number() || n.right.constant.kind == kindText
}

// boolean reports whether the node's value is always true, false or null.
func (n *node) boolean() bool {
	return n.op >= opNot || n.op == opConstant && (n.constant.kind == kindNull || n.constant.kind == kindBoolean)
}

// operators contains the text of binary and postfix operators.
var operators = map[op]string{
	opAnd: "AND", opOr: "OR", opEqual: "=", opUnequal: "<>", opLess: "<", opLessEqual: "<=", opGreater: ">", opGreaterEqual: ">=",
	opIsNull: "IS NULL", opIsNotNull: "IS NOT NULL", opBetween: "BETWEEN", opNotBetween: "NOT BETWEEN", opIn: "IN", opNotIn: "NOT IN",
	opContains: "CONTAINS", opNotContains: "NOT CONTAINS", opStartsWith: "STARTSWITH", opNotStartsWith: "NOT STARTSWITH",
	opEndsWith: "ENDSWITH", opNotEndsWith: "NOT ENDSWITH",
}

// print writes the node as an expression with all parentheses.
func (n *node) print(b *strings.Builder, names []string) {
	switch n.op {
	case opConstant:
		b.WriteString(n.constant.literal())
		return
	case opProperty:
		b.WriteString(names[n.slot])
		return
	}
	b.WriteByte('(')
	switch n.op {
	case opNegate:
		b.WriteString("- ") // "--" would begin a comment
		n.left.print(b, names)
	case opNot:
		b.WriteString("NOT ")
		n.left.print(b, names)
	case opAnd, opOr:
		printList(b, n.operands, " "+operators[n.op]+" ", names)
	default:
		n.left.print(b, names)
		b.WriteByte(' ')
		b.WriteString(operators[n.op])
		n.printRest(b, names)
	}
	b.WriteByte(')')
}

// printRest writes the operands after the operator.
func (n *node) printRest(b *strings.Builder, names []string) {
	switch n.op {
	case opIsNull, opIsNotNull:
		return
	case opBetween, opNotBetween:
		b.WriteByte(' ')
		printList(b, n.operands, " AND ", names)
	case opIn, opNotIn:
		b.WriteString(" (")
		for i, s := range n.in.list {
			if i > 0 {
				b.WriteString(", ")
			}
			b.WriteString(quoteText(s))
		}
		b.WriteByte(')')
	case opContains, opNotContains, opStartsWith, opNotStartsWith, opEndsWith, opNotEndsWith:
		b.WriteByte(' ')
		b.WriteString(n.constant.literal())
	default:
		b.WriteByte(' ')
		n.right.print(b, names)
	}
}

func printList(b *strings.Builder, list []*node, separator string, names []string) {
	for i, n := range list {
		if i > 0 {
			b.WriteString(separator)
		}
		n.print(b, names)
	}
}

// quoteText returns a string as a literal.
func quoteText(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// literal returns a value as a literal.
func (v value) literal() string {
	switch v.kind {
	case kindBoolean:
		if v.boolean() {
			return "TRUE"
		}
		return "FALSE"
	case kindInteger:
		return strconv.FormatInt(v.integer(), 10)
	case kindFloat:
		s := strconv.FormatFloat(v.float(), 'g', -1, 64)
		if !strings.ContainsAny(s, ".e") {
			s += ".0" // otherwise it would be an integer
		}
		return s
	case kindText:
		return quoteText(string(v.text))
	}
	return "NULL"
}
