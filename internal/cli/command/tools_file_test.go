// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/signing"
)

func TestToolsFile(t *testing.T) {
	t.Parallel()
	for text, secret := range map[string]string{
		"accessKey: a # who\nsecretKey: s3 # comment\n":   "s3",
		"accessKey: a\r\nsecretKey: \"s # 3\" # x\r\n":    "s # 3",
		"accessKey: a\nsecretKey: 'it''s'\n":              "it's",
		"accessKey: a\nsecretKey: 00123e4\n":              "00123e4",
		"---\naccessKey: a\nsecretKey: >-\n  s#3\n":       "s#3",
		"{accessKey: a, secretKey: s3}":                   "s3",
		"accessKey:\u00a0a\nsecretKey: \u00a0s3\n":        "s3",
		"accessKey:a\nsecretKey:s3\n":                     "s3",
		"accessKey: a\nsecretKey: @s3 # is not YAML\n":    "@s3",
		"accessKey: a\nsecretKey: old\nsecretKey: s3 # x": "s3",
	} {
		if got := parseToolsFile([]byte(text)); got != (signing.Credentials{AccessKey: "a", SecretKey: secret}) {
			t.Errorf("%q: key %q, secret %q; want %q", text, got.AccessKey, got.SecretKey, secret)
		}
	}
}
