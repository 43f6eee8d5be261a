// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package resend runs the jobs that resend dead letters, and follows what becomes of the messages. A replay is such a
// job too, but its messages are not followed.
//
// A job runs at one console. Its progress is published through package shared, so that every console can show and stop
// it.
package resend
