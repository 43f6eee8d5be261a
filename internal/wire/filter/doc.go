// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package filter selects messages by tags or by SQL92 expressions.
//
// Tags are compared by their hash, which consume queues store. An SQL92 expression
// such as "price > 3 AND region = 'eu'" is compiled once and evaluated on the
// properties of each message. Properties are strings or missing.
//
// An expression has one of four results: true, false, null if a property is
// missing, and failed if a value cannot be compared, such as a word with a number.
// Only true matches.
//
// Grammar and results are identical to RocketMQ, including its oddities: NOT binds
// tighter than "=", text after a complete expression is ignored, and "a = 3" fails
// for the value "3.0". Unlike RocketMQ, the package limits the length, depth and
// cost of an expression, and the number of cached expressions.
//
// RocketMQ: module filter (SqlFilter, SelectorParser, ComparisonExpression) and
// ExpressionMessageFilter.
package filter
