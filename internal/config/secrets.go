// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"regexp"
	"strings"

	"github.com/goddard-mq/goddard/internal/text/redact"
)

// secretKeys matches the keys of settings that hold passwords or keys, in RocketMQ and in Goddard.
var secretKeys = regexp.MustCompile(`(?i)password|secret|credential|authenticationUser|exporterHeader`)

// urlKeys matches the keys of settings whose whole value is one URL, which may lack a scheme.
var urlKeys = regexp.MustCompile(`(URL|ExporterTarget|Endpoint)$`)

// Shown returns the value of a setting for logs, errors, and users who may not see secrets. It returns "***" for a
// password or a key, and hides the secret parts of URLs.
func Shown(key, value string) string {
	switch {
	case value != "" && secretKeys.MatchString(key):
		return redact.Hidden
	case urlKeys.MatchString(key):
		return redact.URL(value)
	}
	return redact.Text(value)
}

// HasSecret reports whether Shown hides a part of the setting.
func HasSecret(kv KV) bool { return Shown(kv.Key, kv.Value) != kv.Value }

// IsHidden reports whether a value is a result of Shown in which a secret was replaced. Such a value must not be
// stored.
func IsHidden(key, value string) bool {
	// If Shown would hide other text in the place of the asterisks, then they stand for a secret.
	other := strings.ReplaceAll(value, redact.Hidden, "x0123456789abcdef") // long enough for a token in a path
	if other == value {
		return false
	}
	return Shown(key, other) == value || strings.HasSuffix(value, "://"+redact.Hidden)
}

// throughSecretKey matches a text from its start to the end of the first key of a secret.
var throughSecretKey = regexp.MustCompile(`^(?s:.*?)(?:` + secretKeys.String() + `)[A-Za-z]*`)

// ShownText is like Shown, for a text that should have had the form KEY=VALUE, such as KEY:VALUE.
func ShownText(text string) string {
	text = redact.Text(text)
	if key := throughSecretKey.FindString(text); key != "" && key != text {
		return key + redact.Hidden
	}
	return text
}
