// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package userrequest sends the admin requests that list and change a cluster's user accounts. It also chooses to which
// brokers each request goes.
//
// The requests and responses have JSON bodies. The caller chooses the Go types for these bodies:
//   - Package accessadmin uses the server's own types, such as auth.User.
//   - The Go SDK uses the types User and Command from this package.
//
// This package must not import auth. That import would add server code to every application that uses the SDK.
package userrequest
