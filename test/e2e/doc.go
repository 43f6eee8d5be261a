// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package e2e tests the built binary from outside: real processes and sockets on loopback, real files, kill -9.
//
// Each test starts the servers it needs on their own ports and data directories, and stops them. If a test fails, the
// output of its servers is printed. A test also fails if one of its servers panics. Requests are sent with package
// remoting. Frames that no client would send are written as bytes.
//
// Tests that call virtual.Test run the same command lines inside the test process, in virtual time, on a network in memory and on real files.
// They cannot freeze a server, block it in a system call, or give it environment variables.
//
// TestTutorial belongs to the first level of tests, which go test ./... runs. All other tests have the build tag testall:
//
//	go test -tags testall ./test/e2e -run TestKillUnderLoad
//
// The binary is built once per run from the source in this repository, or taken from the environment variable
// E2E_BINARY. The tests with many messages, topics or clients have their full size with GODDARD_LONG=1.
package e2e
