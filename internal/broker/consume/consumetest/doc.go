// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package consumetest has the tests of the packages in the folder consume that need whole brokers. They form one test
// program, because each program takes seconds to link.
package consumetest
