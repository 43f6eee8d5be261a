// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package match compares messages with the conditions of a search: tags, a key, a lite topic, an SQL92 expression, a
// text in the body, and fields of a JSON body. Brokers and administration tools share it, so that both find the same
// messages. RocketMQ has no counterpart.
package match
