// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package server is the HTTP server of the console.
//
// It derives its routes from the table of operations. For each request, it finds the user by a session, a password, a
// secret key or a token. It then checks the user's role and rights, runs the operation, and adds a change to the audit
// log. The result is sent as JSON, or as a page of package view.
package server
