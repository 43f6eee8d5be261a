// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package trace encodes and decodes the trace events of clients: which client sent or consumed a message, how long it took,
// and whether it succeeded.
//
// Clients collect events and send them in the bodies of ordinary messages to the trace topic, RMQ_SYS_TRACE_TOPIC or one
// that the application chooses. The keys of a trace message are the ids and keys of the traced messages (RocketMQ:
// TraceContext, TraceBean, TraceDataEncoder).
package trace
