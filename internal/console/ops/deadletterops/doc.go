// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package deadletterops has the operations that list, export, resend and delete dead letters. A request to resend
// starts a job of package resend.
package deadletterops
