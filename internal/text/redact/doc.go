// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package redact hides the secrets in URLs before they reach a log, an error message or a debug bundle.
//
// The secret parts of a URL are the user name, the password, the fragment, and the values of query parameters. In
// the path of an HTTP URL, a segment is secret if it looks like a token: it contains a UUID, or at least 16 letters and
// digits in a row that look random. A shorter token in the path stays visible.
//
// Secrets are hidden at three places where text leaves the process: the log handler of a server (Handler), the
// error output of commands (Writer), and config.Shown for settings. Other code must call this package itself in two
// cases. The first is before it shortens a URL or quotes a malformed URL, because the three places may not
// recognize the result as a URL. The second is for an error that is passed to a client or an application, because
// it goes through none of the three places.
package redact
