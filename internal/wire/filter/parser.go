// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// These are the limits of an SQL92 expression. RocketMQ has no such limits.
const (
	// MaxLength is the maximum length of an expression in bytes.
	MaxLength = 64 << 10
	// MaxDepth limits how deeply parentheses and operators, including unary + and -, may be nested. A chain such as
	// "a AND b AND c" counts as one level, and so does a chain of ORs.
	MaxDepth = 200
	// MaxCost limits the work of evaluating an expression for one message. Each operator adds to the cost:
	//   - The operators AND and OR add nothing.
	//   - CONTAINS adds 16 (searchCost).
	//   - Any other operator, such as the ">" in "a > 3", adds 1.
	MaxCost = 4096
)

// searchCost is how much the operator CONTAINS counts towards the limit MaxCost. An ordinary comparison counts as 1.
// CONTAINS counts more, because it may have to search a whole property value, which can be almost 32 KiB long.
const searchCost = 16

// These texts appear in syntax errors, in the field SyntaxError.Want. Each describes what the parser expected at the
// position of the error.
const (
	wantOperand   = `a property, a value, NOT or "("`
	wantCondition = "a condition"
	wantText      = "a string in single quotes"
	wantMore      = "AND, OR, a comparison or the end"
)

// parser builds the syntax tree of an expression by recursive descent, with one token of lookahead. The grammar is:
//
//	or         := and { OR and }
//	and        := equality { AND equality }
//	equality   := comparison { ("=" | "<>") comparison | IS [NOT] NULL }
//	comparison := unary { (">" | ">=" | "<" | "<=") unary
//	                    | [NOT] (CONTAINS | STARTSWITH | ENDSWITH) text
//	                    | [NOT] BETWEEN unary AND unary
//	                    | [NOT] IN "(" text { "," text } ")" }
//	unary      := ("+" | "-" | NOT) unary | primary
//	primary    := integer | float | text | TRUE | FALSE | NULL | name | "(" or ")"
//
// As in RocketMQ, the parser checks the types of operands while it builds the tree. So an operand of the wrong type,
// such as a number before AND, is an error at parse time.
type parser struct {
	lexer
	tok  token // the next token, which is not consumed yet
	last token // the token that was consumed last
	// depth is how deeply the parser's calls are nested at the moment. MaxDepth limits it.
	depth int
	// cost estimates the work of evaluating the part of the expression that was parsed so far. MaxCost limits it.
	cost int
	// strict is true if the parser also refuses conditions that no message can fulfil. See Check.
	strict bool
	names  []string
	slots  map[string]uint16
}

// operand is a node of the syntax tree, together with its start and end in the source text.
type operand struct {
	*node
	start, end int
}

// parse returns the syntax tree.
func (p *parser) parse() (*node, error) {
	if err := p.advance(); err != nil {
		return nil, err
	}
	x, err := p.or()
	if err != nil {
		return nil, err
	}
	if p.tok.kind != tokEnd {
		return nil, p.unexpected(wantMore)
	}
	root, err := p.condition(x)
	if err != nil {
		return nil, err
	}
	return root, p.checkConstant(x)
}

func (p *parser) advance() error {
	tok, err := p.next()
	if err != nil {
		return err
	}
	p.last, p.tok = p.tok, tok
	return nil
}

// accept consumes the next token if it has the given kind, and reports whether it did.
func (p *parser) accept(kind tokenKind) (bool, error) {
	if p.tok.kind != kind {
		return false, nil
	}
	return true, p.advance()
}

// expect consumes the next token, and returns an error if the token does not have the given kind. The string argument
// describes the expected token in that error.
func (p *parser) expect(kind tokenKind, want string) error {
	if p.tok.kind != kind {
		return p.unexpected(want)
	}
	return p.advance()
}

func (p *parser) unexpected(want string) error {
	hint := ""
	switch word := p.source[p.tok.start:p.tok.end]; {
	case p.tok.kind == tokEqual && p.last.kind == tokEqual:
		hint = "use = to compare"
	case p.tok.kind == tokOpen && p.last.kind == tokName:
		hint = "functions are not supported"
	case p.tok.kind == tokClose && want == wantMore:
		hint = "there is no opening parenthesis"
	case p.tok.kind == tokName && strings.EqualFold(word, "like"):
		hint = "LIKE is not supported; use CONTAINS, STARTSWITH or ENDSWITH"
	}
	return p.fault(p.tok.start, p.tok.end, want, hint)
}

// refuseOperand returns the error for an operand of the wrong type.
func (p *parser) refuseOperand(x operand, want, hint string) error {
	return p.fault(x.start, x.end, want, hint)
}

// enter increments the depth of the recursion, and returns an error if the depth exceeds MaxDepth.
func (p *parser) enter() error {
	p.depth++
	if p.depth > MaxDepth {
		return p.tooDeep()
	}
	return nil
}

func (p *parser) tooDeep() error {
	return p.fault(p.tok.start, p.tok.end, fmt.Sprintf("at most %d levels", MaxDepth), "")
}

// put completes a new node n of the syntax tree, whose children must already be set. It computes the depth of n, and
// adds the cost of n's operator to p.cost. It returns an error if the expression now exceeds MaxDepth or MaxCost.
//
// The returned operand holds the node and its range in the source text. The range begins at the given position, and
// ends with the last token that the parser has consumed.
func (p *parser) put(start int, n node) (operand, error) {
	deepest := uint16(0)
	if n.left != nil {
		deepest = n.left.depth
	}
	if n.right != nil {
		deepest = max(deepest, n.right.depth)
	}
	for _, o := range n.operands {
		deepest = max(deepest, o.depth)
	}
	n.depth = deepest + 1
	if n.depth > MaxDepth {
		return operand{}, p.tooDeep()
	}
	if err := p.addCost(n.op); err != nil {
		return operand{}, err
	}
	n.direct = n.isDirect()
	return operand{&n, start, p.last.end}, nil
}

// addCost adds the cost of the operator o to the total cost, and returns an error if the total exceeds MaxCost.
func (p *parser) addCost(o op) error {
	switch o {
	case opConstant, opProperty, opAnd, opOr:
	case opContains, opNotContains:
		p.cost += searchCost
	default:
		p.cost++
	}
	if p.cost > MaxCost {
		return p.fault(p.last.start, p.last.end, fmt.Sprintf("at most %d conditions", MaxCost),
			fmt.Sprintf("CONTAINS counts as %d; use IN for many values of one property", searchCost))
	}
	return nil
}

func (p *parser) or() (operand, error)  { return p.list(tokOr, opOr, p.and) }
func (p *parser) and() (operand, error) { return p.list(tokAnd, opAnd, p.equality) }

// list parses a chain such as "a AND b AND c". The caller passes the token between the operands (AND or OR), the
// corresponding operator of the syntax tree, and a function that parses one operand.
func (p *parser) list(separator tokenKind, o op, part func() (operand, error)) (operand, error) {
	left, err := part()
	if err != nil {
		return left, err
	}
	var operands []*node
	for p.tok.kind == separator {
		if operands == nil {
			n, err := p.chainOperand(left, o)
			if err != nil {
				return left, err
			}
			operands = append(operands, n)
			if n.op == o {
				operands = append([]*node(nil), n.operands...)
			}
		}
		if err := p.advance(); err != nil {
			return left, err
		}
		right, err := part()
		if err != nil {
			return left, err
		}
		n, err := p.chainOperand(right, o)
		if err != nil {
			return left, err
		}
		operands = append(operands, n)
	}
	if operands == nil {
		return left, nil
	}
	return p.put(left.start, node{op: o, operands: operands})
}

// chainOperand returns the syntax node for x, which is one operand of an AND or an OR. It returns an error if x cannot
// be true or false, for example if x is a number.
//
// In strict mode, it also refuses a constant operand of AND that is not true, such as the FALSE in "a = 1 AND FALSE".
// No message could match that AND.
func (p *parser) chainOperand(x operand, o op) (*node, error) {
	n, err := p.condition(x)
	if err == nil && o == opAnd {
		err = p.checkConstant(x)
	}
	return n, err
}

// condition converts an operand to a node that evaluates to true, false or null. It returns an error if the operand
// cannot be used as a condition.
func (p *parser) condition(x operand) (*node, error) {
	switch {
	case x.boolean():
		return x.node, nil
	case x.op == opProperty:
		return nil, p.refuseProperty(x)
	}
	return nil, p.refuseOperand(x, wantCondition, "")
}

func (p *parser) equality() (operand, error) {
	left, err := p.comparison()
	for err == nil {
		switch p.tok.kind {
		case tokEqual:
			left, err = p.equal(left, opEqual)
		case tokUnequal:
			left, err = p.equal(left, opUnequal)
		case tokIs:
			left, err = p.isNull(left)
		default:
			return left, nil
		}
	}
	return left, err
}

func (p *parser) equal(left operand, o op) (operand, error) {
	if err := p.advance(); err != nil {
		return left, err
	}
	right, err := p.comparison()
	if err != nil {
		return left, err
	}
	for _, x := range []operand{left, right} {
		if x.op == opConstant && x.constant.kind == kindNull {
			return left, p.refuseOperand(x, "a property or a value", "use IS NULL to find missing properties")
		}
	}
	if err := p.checkEqual(left, right); err != nil {
		return left, err
	}
	return p.put(left.start, node{op: o, left: left.node, right: right.node})
}

func (p *parser) isNull(left operand) (operand, error) {
	if err := p.advance(); err != nil {
		return left, err
	}
	o, want := opIsNull, "NULL or NOT NULL"
	not, err := p.accept(tokNot)
	if err != nil {
		return left, err
	}
	if not {
		o, want = opIsNotNull, "NULL"
	}
	if err := p.expect(tokNull, want); err != nil {
		return left, err
	}
	return p.put(left.start, node{op: o, left: left.node})
}

func (p *parser) unary() (operand, error) {
	kind := p.tok.kind
	start := p.tok.start
	if kind != tokPlus && kind != tokMinus && kind != tokNot {
		return p.primary()
	}
	if err := p.enter(); err != nil {
		return operand{}, err
	}
	defer func() { p.depth-- }()
	if err := p.advance(); err != nil {
		return operand{}, err
	}
	x, err := p.unary()
	switch {
	case err != nil || kind == tokPlus:
		return x, err
	case kind == tokMinus:
		if err := p.checkNegate(x); err != nil {
			return x, err
		}
		return p.put(start, node{op: opNegate, left: x.node})
	}
	n, err := p.condition(x)
	if err != nil {
		return x, err
	}
	return p.put(start, node{op: opNot, left: n})
}

func (p *parser) primary() (operand, error) {
	tok := p.tok
	image := p.source[tok.start:tok.end]
	n := node{op: opConstant}
	switch tok.kind {
	case tokOpen:
		return p.inParentheses()
	case tokName:
		n = node{op: opProperty, slot: p.slot(image)}
	case tokTrue, tokFalse:
		n.constant = booleanValue(tok.kind == tokTrue)
	case tokNull:
	case tokText:
		text, err := p.text()
		if err != nil {
			return operand{}, err
		}
		n.constant = textValue([]byte(text))
		return p.put(tok.start, n)
	case tokInteger:
		i, err := strconv.ParseInt(strings.TrimRight(image, "lL"), 10, 64)
		if err != nil {
			return operand{}, p.fault(tok.start, tok.end, fmt.Sprintf("an integer up to %d", math.MaxInt64), "")
		}
		n.constant = integerValue(i)
	case tokFloat:
		f, err := strconv.ParseFloat(image, 64)
		if err != nil || f == 0 {
			return operand{}, p.fault(tok.start, tok.end,
				"a number from 4.9e-324 to 1.7976931348623157e308", "write zero as 0")
		}
		n.constant = floatValue(f)
	default:
		return operand{}, p.unexpected(wantOperand)
	}
	if err := p.advance(); err != nil {
		return operand{}, err
	}
	return p.put(tok.start, n)
}

func (p *parser) inParentheses() (operand, error) {
	start := p.tok.start
	if err := p.enter(); err != nil {
		return operand{}, err
	}
	defer func() { p.depth-- }()
	if err := p.advance(); err != nil {
		return operand{}, err
	}
	x, err := p.or()
	if err != nil {
		return x, err
	}
	if err := p.expect(tokClose, `")" or an operator`); err != nil {
		return x, err
	}
	x.start, x.end = start, p.last.end
	return x, nil
}

// slot returns the index of the property name in p.names. It adds the name if it is not in the list yet.
func (p *parser) slot(name string) uint16 {
	n, known := p.slots[name]
	if !known {
		n = uint16(len(p.names))
		name = strings.Clone(name)
		p.slots[name] = n
		p.names = append(p.names, name)
	}
	return n
}
