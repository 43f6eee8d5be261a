// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package brokertest has the tests that start whole brokers and drive them through their ports. They form one test
// program, because each program takes seconds to link. harness_test.go starts a single broker, and
// failover_group_test.go a broker group with controllers.
package brokertest
