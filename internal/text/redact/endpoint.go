// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package redact

import (
	"net/url"
	"strings"
)

// Endpoint returns only the scheme, host and port of a URL, whose scheme is https unless it has one. ok is false if target
// is no URL.
func Endpoint(target string) (endpoint string, ok bool) {
	if !strings.Contains(target, "://") {
		target = "https://" + target
	}
	u, err := url.Parse(target)
	if err != nil || u.Host == "" {
		return "", false
	}
	if strings.Contains(u.Path, "@") { // the password contains a slash, so the host is a part of the password
		return "", false
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host}).String(), true
}
