// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package userrequest sends the admin requests that list and change a cluster's user accounts. It also chooses to which
// brokers each request goes.
//
// The caller supplies the Go types for the JSON bodies of the user requests. Package accessadmin supplies those of the
// server's package auth, and the Go SDK supplies this package's User and Command. This package cannot import auth
// itself, because that would add server code to every application that uses the SDK.
package userrequest
