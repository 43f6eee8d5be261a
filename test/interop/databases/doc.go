// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package databases tests client/clientsql with real databases. Run the tests with 'make databases'. The package is
// outside the main Go module, so that Goddard itself depends on no database driver.
//
// The tests start PostgreSQL and MariaDB themselves, on Unix sockets in temporary directories. The tests fail if these
// programs are missing.
package databases
