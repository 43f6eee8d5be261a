// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redact

import (
	"io"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Hidden is the text that replaces a secret.
const Hidden = "***"

// publicParameters are the query parameters of s3:// URLs. Their values stay visible, because an operator needs them.
var publicParameters = []string{"endpoint", "region", "addressing", "sse", "sseKeyId", "stsEndpoint"}

// schemePrefix matches the scheme at the start of a URL.
var schemePrefix = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]*://`)

// URL returns a URL without its secrets. The URL may lack a scheme, as in "user:password@host:4317", and it may be
// malformed: a password may contain spaces, slashes or other characters that should have been escaped.
func URL(text string) string {
	scheme := schemePrefix.FindString(text)
	if scheme == "file://" { // the name of a directory may contain any character
		return text
	}
	rest := text[len(scheme):]
	if user, address, ok := strings.CutLast(rest, "@"); ok {
		if strings.ContainsAny(user, "?#") {
			// Either the password contains "?" or the query contains "@", so any part may be secret.
			return scheme + Hidden
		}
		rest = Hidden + "@" + address
	}
	rest, fragment, _ := strings.Cut(rest, "#")
	rest, query, hasQuery := strings.Cut(rest, "?")
	if strings.HasPrefix(strings.ToLower(scheme), "http") {
		rest = hidePathTokens(rest)
	}
	if hasQuery {
		rest += "?" + hideQuery(query)
	}
	if fragment != "" {
		rest += "#" + Hidden
	}
	return scheme + rest
}

var (
	longWord = regexp.MustCompile(`[A-Za-z0-9]{16,}`)
	uuid     = regexp.MustCompile(`[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}`)
)

// hidePathTokens returns "host/path" without the segments of the path that look like tokens.
func hidePathTokens(address string) string {
	segments := strings.Split(address, "/")
	for i := 1; i < len(segments); i++ {
		if uuid.MatchString(segments[i]) || slices.ContainsFunc(longWord.FindAllString(segments[i], -1), looksRandom) {
			segments[i] = Hidden
		}
	}
	return strings.Join(segments, "/")
}

// looksRandom reports whether a word has at least two of these: digits, lower case letters and upper case letters. So
// long numbers, such as the names of log files, stay visible.
func looksRandom(word string) bool {
	kinds := 0
	for _, is := range []func(rune) bool{unicode.IsDigit, unicode.IsLower, unicode.IsUpper} {
		if strings.ContainsFunc(word, is) {
			kinds++
		}
	}
	return kinds >= 2
}

// hideQuery returns a query in which only the public parameters have their values.
func hideQuery(query string) string {
	parameters := strings.Split(query, "&")
	for i, parameter := range parameters {
		name, value, _ := strings.Cut(parameter, "=")
		switch {
		case parameter == "" || isPublic(name, value):
		case strings.Trim(value, "=") == "": // a token without a name; Base64 may end with "="
			parameters[i] = Hidden
		default:
			parameters[i] = name + "=" + Hidden
		}
	}
	return strings.Join(parameters, "&")
}

// isPublic reports whether a query parameter may be shown. The value of a public parameter can itself be a URL with
// secrets.
func isPublic(name, value string) bool {
	decoded, err := url.QueryUnescape(value)
	return slices.Contains(publicParameters, name) && err == nil && !strings.ContainsAny(decoded, "@?")
}

// urlInText matches a URL in a sentence. Punctuation at its end belongs to the sentence. A backslash and the character
// after it stay together, so that a replacement keeps a quoted string or a line of JSON valid.
var urlInText = regexp.MustCompile(`[A-Za-z][A-Za-z0-9+.-]*://(?:\\\S|[^\s"\\])*[^\s"\\'.,:;)]`)

// Text returns a text in which no URL has its secrets. It finds only URLs that have a scheme, and that end at white
// space or at a double quote.
func Text(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return urlInText.ReplaceAllStringFunc(text, URL)
}

// Writer returns a writer that applies Text to the bytes of each Write, and passes the result to w. It does not find
// a URL that is split between two writes.
func Writer(w io.Writer) io.Writer { return writer{w} }

type writer struct{ next io.Writer }

func (w writer) Write(b []byte) (int, error) {
	if _, err := io.WriteString(w.next, Text(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}
