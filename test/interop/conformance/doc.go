// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package conformance compares Goddard with RocketMQ's Java server. It sends the same requests to both, and compares
// their responses and the bytes that they store. It also starts each server on data that the other has written.
//
// The tests need a JDK, Maven and Python 3. The directory test/oracle has the script that starts the Java server. It
// also has the probes, which are programs that send requests and compare the responses.
package conformance
