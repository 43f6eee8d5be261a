// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package redact hides the secrets in URLs before they reach a log, an error message or a debug bundle.
//
// The secret parts of a URL are the user name, the password, the fragment, and the values of query parameters. In
// the path of an HTTP URL, a segment is secret if it looks like a token: it contains a UUID, or at least 16 letters and
// digits in a row that look random. A shorter token in the path stays visible.
//
// This package is called wherever text leaves the process: the log handler of a server (Handler), the error output of
// commands (Writer), and config.Shown for settings. Other code needs to call it only where those three cannot help. A
// URL that is shortened or malformed may not be recognized as a URL later. And an error that is passed to a client or
// an application goes through none of the three.
package redact
