// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package apierror creates the errors that a client of the console can correct. For any error, it returns the HTTP
// status, and the text in the user's language.
package apierror
