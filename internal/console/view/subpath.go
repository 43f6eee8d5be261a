// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package view

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// A proxy can serve the console below a path, such as /mq/. Handlers and templates do not know that: their paths begin at the root of
// the console. This file turns those paths into links that are right in the browser.

// plainPath matches a path that needs no escaping in HTML, and that a browser cannot take for the name of another host.
var plainPath = regexp.MustCompile(`^(/[\w~-][\w.~-]*)+$`)

// PrefixOf returns the path below which a proxy says that it serves the console, or "".
func PrefixOf(r *http.Request) string {
	if prefix := strings.TrimSuffix(r.Header.Get("X-Forwarded-Prefix"), "/"); plainPath.MatchString(prefix) {
		return prefix
	}
	return ""
}

// rootOf returns the link from the page of a request to the root of the console, without a final slash. If the prefix is not known,
// the link is relative, which is right with and without a proxy.
func rootOf(r *http.Request) string {
	if prefix := PrefixOf(r); prefix != "" {
		return prefix
	}
	if depth := strings.Count(r.URL.EscapedPath(), "/") - 1; depth > 0 {
		return strings.Repeat("../", depth-1) + ".."
	}
	return "."
}

// ownLink matches the start of a link in a page. Texts of users cannot match, because templates escape their quotes.
var ownLink = regexp.MustCompile(`(\s(?:href|src|action|formaction|data-tail)=")/`)

// withLinks returns a page whose links begin at rootOf.
func withLinks(page []byte, r *http.Request) []byte {
	return ownLink.ReplaceAll(page, []byte("${1}"+rootOf(r)+"/"))
}

// Redirect sends the client to a path of the console. A script that connects directly gets the path as it is.
func Redirect(w http.ResponseWriter, r *http.Request, path string, status int) {
	browser := WantsPage(r) || r.Header.Get("X-Forwarded-For") != ""
	if browser || PrefixOf(r) != "" {
		path = rootOf(r) + path
	}
	w.Header().Set("Location", path) // http.Redirect would make it absolute
	w.WriteHeader(status)
}

// WantsPage reports whether a request comes from a browser that follows a link.
func WantsPage(r *http.Request) bool { return strings.Contains(r.Header.Get("Accept"), "text/html") }

// IsSecure reports whether the browser uses TLS, also with a proxy between.
func IsSecure(r *http.Request) bool {
	return r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https"
}

// OwnPath returns a path of the console, / for anything else.
func OwnPath(next string) string {
	if u, err := url.Parse(next); err != nil || u.Host != "" || u.Scheme != "" || !strings.HasPrefix(next, "/") ||
		strings.HasPrefix(next, "//") || strings.ContainsAny(next, "\\\r\n\t") {
		return "/"
	}
	return next
}
