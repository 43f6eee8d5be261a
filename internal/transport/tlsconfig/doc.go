// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package tlsconfig turns RocketMQ's tls.* settings into TLS configurations, both for the ports of a process and for
// its connections to other servers.
//
// An Endpoint holds the certificates of a server, and reads their files again when they change. Without files, it
// asks its Issuer, or generates a certificate. A Client holds the TLS options with which a command-line tool connects to
// servers.
//
// The corresponding classes of RocketMQ are TlsSystemConfig, TlsHelper and FileWatchService.
package tlsconfig
