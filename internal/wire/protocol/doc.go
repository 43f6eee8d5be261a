// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package protocol defines the RocketMQ protocol above the frames: request and
// response codes, the header fields and JSON bodies of each request, and the rules
// for topic and group names. It opens no sockets. Each family of requests has a
// file: send.go, pull.go, topic.go and so on.
//
// RocketMQ: RequestCode, ResponseCode, the classes below protocol/header and
// protocol/body.
package protocol
