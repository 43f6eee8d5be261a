// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package clientsql lets a consumer handle each message only once, although it may be delivered more than once. The
// application chooses the key that identifies a message, usually its id: see [Config.Key].
//
// [Inbox.Handler] writes the key of a message to a database table. It does so in the same database/sql
// transaction in which the application's handler does its work, so either both are committed or neither is. A message
// whose key is already in the table is acknowledged without being handled. Effects outside the database, such as a
// request to another service, can still happen twice.
//
// The package imports no database driver. Open the database with the driver that the application already uses.
package clientsql
