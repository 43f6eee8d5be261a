// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package interop tests the built binary with the official RocketMQ clients: Java 5.5.1 and 4.9.8, mqadmin and
// rocketmq-client-go v2. The Java programs are in the directory "java", and need a JDK and Maven. Tests with several
// clients in one group also use Goddard's own client.
//
// This package is a separate module, so that programs that import Goddard's client do not depend on RocketMQ's clients.
//
// With INTEROP_SERVER=oracle, the same tests run against RocketMQ's Java server instead of Goddard. Such a run checks
// that the tests expect only what RocketMQ does.
//
// Many JVMs that start at once slow the machine down. A client can then fail, because a request exceeds its timeout of
// 3 s. The tests take these precautions:
//   - Tests that start many client processes run in parallel, but with at most one test for each CPU core. This is the
//     default of "go test -parallel".
//   - These tests restart a client that fails during its start.
//   - A test that cannot restart its JVM does not call t.Parallel, so no other test runs at the same time. Its own
//     subtests may still run in parallel.
package interop
