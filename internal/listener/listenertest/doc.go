// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package listenertest has the tests that drive listeners in whole servers. In the folder of package listener, they would
// make Go compile all packages above it a second time.
package listenertest
