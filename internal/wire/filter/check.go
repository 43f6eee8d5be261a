// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

// Check returns an error if a consumer should not subscribe with the expression. The error is a *SyntaxError. Unlike
// Compile, it also refuses a condition that no message can fulfil, such as "1 = 2".
func Check(source string) error {
	_, err := parseExpression(source, true)
	return err
}

// refuseProperty returns the error for a property that is used as a condition.
func (p *parser) refuseProperty(x operand) error {
	if p.tok.kind == tokOpen || p.tok.kind == tokName {
		return p.unexpected("a comparison")
	}
	name := p.source[x.start:x.end]
	hint := name + " = 'value', or " + name + " IS NOT NULL; a message with the tag is found with TAGS = '" + name + "'"
	if p.last.kind == tokName && p.afterNot(x) {
		hint = "NOT binds tighter than comparisons: write NOT (" + name + " = 'value')"
	}
	return p.refuseOperand(x, "a comparison, as a property alone is never true", hint)
}

// afterNot reports whether NOT stands before an operand.
func (p *parser) afterNot(x operand) bool {
	before := x.start
	for before > 0 && p.source[before-1] <= ' ' {
		before--
	}
	return before >= 3 && keyword(p.source[before-3:before]) == tokNot
}

// checkEqual rejects the comparison of a condition with a value that is neither true nor false.
func (p *parser) checkEqual(left, right operand) error {
	const hint = "compare a condition with TRUE, FALSE or another condition, and write it on the right of a property"
	switch {
	case left.boolean() && !right.boolean():
		return p.refuseOperand(right, "a condition", hint)
	case right.boolean() && left.numeric():
		return p.refuseOperand(left, "a condition or a property", hint)
	}
	return nil
}

// numeric reports whether the node is a number or a negation.
func (n *node) numeric() bool { return n.op == opNegate || n.op == opConstant && n.constant.number() }

// checkNegate rejects a sign before anything but a number: the result would be null.
func (p *parser) checkNegate(x operand) error {
	if x.numeric() {
		return nil
	}
	return p.refuseOperand(x, "a number after the sign", "there is no arithmetic")
}

// checkConstant rejects a condition that is false for all messages.
func (p *parser) checkConstant(x operand) error {
	if !p.strict || x.node.hasProperty() {
		return nil
	}
	if r := (&evaluation{}); r.test(x.node) == True {
		return nil
	}
	return p.refuseOperand(x, "a condition that a message can fulfil", "this condition is never true")
}

func (n *node) hasProperty() bool {
	if n == nil {
		return false
	}
	for _, o := range n.operands {
		if o.hasProperty() {
			return true
		}
	}
	return n.op == opProperty || n.left.hasProperty() || n.right.hasProperty()
}
