// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package messageadmin finds, reads and sends messages for an operator, including dead letters, timed messages and
// transactions. It can also resend a stored message, so that consumers receive it again.
package messageadmin
