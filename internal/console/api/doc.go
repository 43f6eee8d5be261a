// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package api defines the operations of the console's API, and has what all of them share.
//
// An Operation is a function that takes a struct of parameters and returns a struct with the result. The function also
// gets a Call, which holds the user, the selected cluster and the console's Services.
//
// Before an operation runs, the server uses this package to reserve memory, decode the parameters, enter the user's
// namespace and check the user's rights.
package api
