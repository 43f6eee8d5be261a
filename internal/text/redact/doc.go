// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package redact hides the secrets in URLs before they reach a log, an error message or a debug bundle.
//
// The secret parts of a URL are the user name, the password, the fragment, and the values of query parameters. In
// the path of an HTTP URL, a segment is secret if it looks like a token: it contains a UUID, or at least 16 letters and
// digits in a row that look random. A shorter token in the path stays visible.
//
// Most code need not call this package, because secrets are hidden automatically in three places:
//   - A server's log passes through [Handler].
//   - The error output of commands passes through [Writer].
//   - Settings pass through the function config.Shown before they are displayed.
//
// In two cases the secrets are not hidden automatically, so you must call this package yourself:
//   - You shorten a URL, or quote a malformed URL. The logger may then not recognize the text as a URL.
//   - You give a client or an application an error whose text contains a URL. Nothing checks such errors for secrets.
package redact
