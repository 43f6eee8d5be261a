// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clientsql lets a consumer handle each business key (for example, an order id) only once, although a message
// may be delivered more than once.
//
// [Inbox.Handler] writes the business key of a message to a database table. It does so in the same database/sql
// transaction in which the application's handler does its work, so either both are committed or neither is. A message
// whose key is already in the table is acknowledged without being handled. Effects outside the database, such as a
// request to another service, can still happen twice.
//
// The package imports no database driver. Open the database with the driver that the application already uses.
package clientsql
