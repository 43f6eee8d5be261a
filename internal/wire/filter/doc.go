// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package filter selects messages by tags or by SQL92 expressions.
//
// Tags are compared by their hashes, because the consume queues store only the hash of each tag. An SQL92
// expression, such as "price > 3 AND region = 'eu'", is compiled once and then evaluated with the properties of
// each message. A property is either a string or missing.
//
// A message matches only if the result of the expression is true. The other possible results are false, null and
// "failed". For example, "price > 3" is null if the property "price" is missing. It is "failed" if the property is a
// word, because a word cannot be compared with a number.
//
// The grammar and the results are those of RocketMQ, except where it would skip messages by mistake:
//   - An expression that is not understood as a whole is refused. See Compile.
//   - Numbers compare by value. RocketMQ fails on "a > 3" if the property "a" is "3.5".
//   - A comparison that fails does not overrule the operand that decides an AND or an OR.
//
// Unlike RocketMQ, this package limits the length of an expression, its depth of nesting, and the work of evaluating
// it. It also limits the number of cached expressions.
//
// In RocketMQ, this package corresponds to the module filter (the classes SqlFilter, SelectorParser and
// ComparisonExpression) and to the class ExpressionMessageFilter.
package filter
