// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package userrequest sends the requests that list and change users, and chooses the brokers that get them.
//
// The Go SDK uses this package, so it must not import the server's package auth. But package auth defines the Go types
// of the JSON bodies. Each caller therefore supplies the types itself: package accessadmin supplies those of package
// auth, and the SDK supplies this package's User and Command.
package userrequest
