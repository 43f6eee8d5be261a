// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package account has the users of the console with their roles and passwords.
//
// Users are stored in the cluster's metadata. A password that was generated at a server waits in a local file until it
// can be moved there. Guard slows down the guessing of passwords.
package account
