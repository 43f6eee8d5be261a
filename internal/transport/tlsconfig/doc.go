// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package tlsconfig turns RocketMQ's tls.* settings into the TLS of a process: of its ports, and of its connections to other servers.
//
// An Endpoint holds the certificates of a server, and reads their files again when they change. Client holds the options of a command.
//
// RocketMQ: TlsSystemConfig, TlsHelper, FileWatchService.
package tlsconfig
