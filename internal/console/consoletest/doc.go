// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package consoletest has the tests of the console. They form one test program, because each program takes seconds to
// link. console_test.go starts a console with a cluster. Package watch has the tests of the watcher that need neither.
package consoletest
