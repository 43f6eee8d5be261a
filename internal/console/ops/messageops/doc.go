// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package messageops has the operations that send, find, show, follow and export messages. Timed messages and
// transactions belong here, too.
package messageops
