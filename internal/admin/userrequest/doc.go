// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package userrequest sends the requests that list and change users, and chooses the brokers that get them.
//
// The package does not import the server's package auth, so that the Go SDK can use it. Callers therefore choose the
// types of the JSON bodies: package accessadmin uses the types of auth, and the SDK uses User and Command.
package userrequest
