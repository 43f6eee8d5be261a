// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package filter

import (
	"fmt"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/wire/message"
)

// Result is the result of an expression for a message. Only True matches.
type Result uint8

// Results. The zero value is False.
const (
	False Result = iota
	True
	Null   // a property is missing
	Failed // a value cannot be compared
)

var resultNames = [...]string{"FALSE", "TRUE", "NULL", "FAILED"}

// String returns the name in upper case.
func (r Result) String() string { return resultNames[r] }

// Expr is a compiled SQL92 expression. It is immutable and safe for concurrent use.
type Expr struct {
	cost    int
	root    *node
	names   []string          // distinct names of the properties
	indexes map[string]uint16 // index in names; nil if there are few
}

// fewNames is the number of properties up to which names are searched linearly and values are kept on the stack.
const fewNames = 8

// Compile compiles an SQL92 expression. The error is a *SyntaxError. It also refuses these mistakes, which RocketMQ
// accepts and reads in a way that nobody means:
//   - text after the complete expression, as in "a LIKE 'x%'",
//   - a property as a condition, as in "NOT a = 1", because a string is never true,
//   - the comparison of a condition with a value, as in "(a > 5) = 1",
//   - a sign before a property.
func Compile(source string) (*Expr, error) { return parseExpression(source, false) }

func parseExpression(source string, strict bool) (*Expr, error) {
	if len(source) > MaxLength {
		return nil, newSyntaxError(source[:MaxLength], MaxLength, MaxLength, fmt.Sprintf("at most %d bytes", MaxLength), "")
	}
	p := parser{source: source, slots: map[string]uint16{}, strict: strict}
	root, err := p.parse()
	if err != nil {
		return nil, err
	}
	e := &Expr{cost: p.cost, root: root, names: p.names}
	if len(e.names) > fewNames {
		e.indexes = p.slots
	}
	return e, nil
}

// Cost returns the number of conditions, at most MaxCost. The evaluation of a condition takes some nanoseconds, or up to
// some microseconds for very long property values.
func (e *Expr) Cost() int { return e.cost }

// String returns an equivalent expression with all parentheses.
func (e *Expr) String() string { return e.print(e.root) }

func (e *Expr) print(n *node) string {
	var b strings.Builder
	n.print(&b, e.names)
	return b.String()
}

// Match reports whether a message with these encoded properties matches.
func (e *Expr) Match(properties []byte) bool { return e.Test(properties) == True }

// Test returns the result for encoded properties. It does not allocate for expressions with few properties.
func (e *Expr) Test(properties []byte) Result {
	var few [fewNames][]byte
	if len(e.names) <= fewNames {
		r := evaluation{values: few[:len(e.names)]}
		message.FindProperties(properties, e.names, r.values)
		return r.test(e.root)
	}
	many := manyValues.Get().(*[][]byte)
	r := evaluation{values: e.findMany(properties, *many)}
	result := r.test(e.root)
	clear(r.values)
	*many = r.values
	manyValues.Put(many)
	return result
}

var manyValues = sync.Pool{New: func() any { return new([][]byte) }}

// findMany returns the values of the properties of an expression with many names. It uses dst if it is large enough.
func (e *Expr) findMany(properties []byte, dst [][]byte) [][]byte {
	if cap(dst) < len(e.names) {
		dst = make([][]byte, len(e.names))
	}
	dst = dst[:len(e.names)]
	message.EachProperty(properties, func(name, value []byte) bool {
		if i, ok := e.indexes[string(name)]; ok {
			dst[i] = value
		}
		return true
	})
	return dst
}

// Explain returns the result for encoded properties. If it is Failed, the error is an *EvalError with the reason.
func (e *Expr) Explain(properties []byte) (Result, error) {
	return e.Eval(func(name string) (string, bool) {
		value, ok := message.FindProperty(properties, name)
		return string(value), ok
	})
}

// Eval is like Explain for properties that lookup returns.
func (e *Expr) Eval(lookup func(name string) (value string, ok bool)) (Result, error) {
	r := evaluation{values: make([][]byte, len(e.names))}
	for i, name := range e.names {
		if value, ok := lookup(name); ok {
			r.values[i] = append([]byte{}, value...)
		}
	}
	result := r.test(e.root)
	if result == Failed {
		return result, &EvalError{Part: e.print(r.failed.node), Reason: r.failed.reason()}
	}
	return result, nil
}
