// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"bytes"
	"fmt"
)

// evaluation is the state of one evaluation of an expression.
type evaluation struct {
	values [][]byte // values of the properties; nil: missing
	failed failure
}

// failure is a comparison that failed.
type failure struct {
	node        *node
	left, right value
}

func (f *failure) reason() string {
	l, r := f.left, f.right
	switch {
	case r.number():
		return quote(string(l.text)) + " is not a number"
	case l.number():
		return quote(string(r.text)) + " is not a number"
	}
	return fmt.Sprintf("%s and %s are not both numbers", quote(string(l.text)), quote(string(r.text)))
}

func (r *evaluation) fail(n *node, left, right value) Result {
	r.failed = failure{n, left, right}
	return Failed
}

// value returns the value of a node.
func (r *evaluation) value(n *node) value {
	switch n.op {
	case opConstant:
		return n.constant
	case opProperty:
		if b := r.values[n.slot]; b != nil {
			return textValue(b)
		}
		return value{}
	case opNegate:
		return r.value(n.left).negated()
	}
	switch r.test(n) {
	case True:
		return booleanValue(true)
	case False:
		return booleanValue(false)
	case Failed:
		return value{kind: kindFailed}
	}
	return value{}
}

// test returns the result of a node that is a condition.
// The order of evaluation is that of RocketMQ.
func (r *evaluation) test(n *node) Result {
	if n.direct {
		return r.direct(n)
	}
	switch n.op {
	case opEqual:
		return r.equal(n)
	case opUnequal:
		return not(r.equal(n))
	case opLess, opLessEqual, opGreater, opGreaterEqual:
		left := r.value(n.left)
		if left.kind == kindNull {
			return Null // the right side is not evaluated
		}
		return r.order(n, n.op, left, n.right)
	case opAnd:
		return r.list(n, True, False)
	case opOr:
		return r.list(n, False, True)
	case opNot:
		return not(r.test(n.left))
	case opIn, opNotIn:
		b := r.values[n.left.slot]
		if b == nil {
			return Null
		}
		return resultOf(n.in.has(b) == (n.op == opIn))
	case opIsNull, opIsNotNull:
		left := r.value(n.left)
		if left.kind == kindFailed {
			return Failed
		}
		return resultOf((left.kind == kindNull) == (n.op == opIsNull))
	case opBetween, opNotBetween:
		return r.between(n)
	case opConstant:
		if n.constant.kind == kindNull {
			return Null
		}
		return resultOf(n.constant.boolean())
	}
	return r.find(n)
}

func resultOf(b bool) Result {
	if b {
		return True
	}
	return False
}

func not(r Result) Result {
	switch r {
	case True:
		return False
	case False:
		return True
	}
	return r
}

// list returns the result of AND or OR: decides if an operand has this result. Otherwise it is the first of Failed, Null
// and other that an operand has.
func (r *evaluation) list(n *node, other, decides Result) Result {
	result := other
	for _, o := range n.operands {
		switch got := r.test(o); {
		case got == decides:
			return got
		case got != other && result != Failed:
			result = got
		}
	}
	return result
}

// direct compares a property with a constant. This is the fast path for most conditions.
func (r *evaluation) direct(n *node) Result {
	b := r.values[n.left.slot]
	if b == nil {
		return Null
	}
	c := &n.right.constant
	if c.kind == kindText {
		return resultOf(bytes.Equal(b, c.text) == (n.op == opEqual))
	}
	number, ok := numberOf(b)
	if !ok {
		return r.fail(n, textValue(b), *c)
	}
	return orderResult(n.op, compareNumbers(number, *c))
}

// orderResult returns the result of a comparison operator for operands in the given order.
func orderResult(o op, order int) Result {
	switch o {
	case opEqual:
		return resultOf(order == 0)
	case opUnequal:
		return resultOf(order != 0)
	case opLess:
		return resultOf(order < 0)
	case opLessEqual:
		return resultOf(order <= 0)
	case opGreater:
		return resultOf(order > 0)
	}
	return resultOf(order >= 0)
}

// equal returns Null if only the left side is null, but False if only the right side is null.
func (r *evaluation) equal(n *node) Result {
	left := r.value(n.left)
	if left.kind == kindFailed {
		return Failed
	}
	right := r.value(n.right)
	switch {
	case right.kind == kindFailed:
		return Failed
	case left.kind == kindNull && right.kind == kindNull:
		return True
	case left.kind == kindNull:
		return Null
	case right.kind == kindNull:
		return False
	case left.kind == kindText && right.kind == kindText:
		return resultOf(bytes.Equal(left.text, right.text))
	}
	order, comparable, ok := compare(left, right)
	if !ok {
		return r.fail(n, left, right)
	}
	return resultOf(comparable && order == 0)
}

// order compares left, which is not null, with the value of right.
func (r *evaluation) order(n *node, o op, left value, right *node) Result {
	if left.kind == kindFailed {
		return Failed
	}
	rv := r.value(right)
	switch rv.kind {
	case kindNull:
		return Null
	case kindFailed:
		return Failed
	}
	order, ok := orderOf(left, rv)
	if !ok {
		return r.fail(n, left, rv)
	}
	return orderResult(o, order)
}

// orderOf is like compare for <, <=, > and >=, which compare two strings as numbers.
func orderOf(l, r value) (order int, ok bool) {
	if l.kind == kindText && r.kind == kindText {
		left, leftOK := numberOf(l.text)
		right, rightOK := numberOf(r.text)
		return compareNumbers(left, right), leftOK && rightOK
	}
	order, _, ok = compare(l, r)
	return order, ok
}

// between evaluates BETWEEN as left >= lowest AND left <= highest, and NOT BETWEEN as left < lowest OR left > highest.
func (r *evaluation) between(n *node) Result {
	first, second, other, decides := opGreaterEqual, opLessEqual, True, False
	if n.op == opNotBetween {
		first, second, other, decides = opLess, opGreater, False, True
	}
	left := r.value(n.left)
	if left.kind == kindNull {
		return Null
	}
	low := r.order(n, first, left, n.operands[0])
	if low == decides || low == Failed {
		return low
	}
	high := r.order(n, second, left, n.operands[1])
	if high == decides || high == Failed {
		return high
	}
	if low == Null || high == Null {
		return Null
	}
	return other
}

// find evaluates CONTAINS, STARTSWITH, ENDSWITH and their negations. All of them are false if the left side is not a string
// or the right side is empty.
func (r *evaluation) find(n *node) Result {
	sought := n.constant.text
	if len(sought) == 0 {
		return False // the left side is not evaluated
	}
	left := r.value(n.left)
	switch left.kind {
	case kindFailed:
		return Failed
	case kindText:
	default:
		return False
	}
	switch n.op {
	case opContains:
		return resultOf(bytes.Contains(left.text, sought))
	case opNotContains:
		return resultOf(!bytes.Contains(left.text, sought))
	case opStartsWith:
		return resultOf(bytes.HasPrefix(left.text, sought))
	case opNotStartsWith:
		return resultOf(!bytes.HasPrefix(left.text, sought))
	case opEndsWith:
		return resultOf(bytes.HasSuffix(left.text, sought))
	}
	return resultOf(!bytes.HasSuffix(left.text, sought))
}
