// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package rights finds the topics and consumer groups that each request touches, so that the router can check the
// caller's rights to them. For a request that names a stored message, it checks the rights and the namespace itself.
package rights
