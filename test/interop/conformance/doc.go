// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package conformance compares Goddard with RocketMQ's Java server. It sends the same requests to both, and compares
// their responses and the bytes that they store. It also starts each server on data that the other has written.
//
// The tests need a JDK, Maven and Python 3. The script that starts the Java server and the probes are in test/oracle.
package conformance
