// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/signing"
)

func TestToolsFile(t *testing.T) {
	t.Parallel()
	for text, secret := range map[string]string{
		"accessKey: a # who\nsecretKey: s3 # comment\n": "s3",
		"accessKey: a\r\nsecretKey: \"s # 3\" # x\r\n":  "s # 3",
		"accessKey: a\nsecretKey: 'it''s'\n":            "it's",
		"accessKey: a\nsecretKey: 00123e4\n":            "00123e4",
		"---\naccessKey: a\nsecretKey: >-\n  s#3\n":     "s#3",
		"{accessKey: a, secretKey: s3}":                 "s3",
	} {
		if got, err := parseToolsFile([]byte(text)); err != nil || got != (signing.Credentials{AccessKey: "a", SecretKey: secret}) {
			t.Errorf("%q: key %q, secret %q; want %q", text, got.AccessKey, got.SecretKey, secret)
		}
	}
	for _, text := range []string{
		"accessKey=a\nsecretKey=s3", "accessKey:a\nsecretKey:s3\n", "accessKey:\u00a0a\nsecretKey: s3\n", "accessKey: a\nsecretKey: @s3\n",
		"accessKey: a\nsecretKey: *s3\n", "accessKey: a\nsecretKey: old\nsecretKey: s3", strings.Repeat("[", maxToolsBytes), strings.Repeat("#", maxToolsBytes+1),
	} {
		if _, err := parseToolsFile([]byte(text)); err == nil || strings.Contains(err.Error(), "s3") {
			t.Errorf("%.50q: %v, want an error without the secret", text, err)
		}
	}
}
