// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package console tests the web console in Chromium, and checks that the console's API matches its OpenAPI document.
// Run the tests with 'make console'. The package is a separate Go module, because no other code needs the libraries
// that these tests use.
package console
