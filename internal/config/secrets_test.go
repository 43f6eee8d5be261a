// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"strings"
	"testing"
)

func TestSecretsInURLsAreHiddenAndNotStoredAgain(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ key, value, want string }{
		{"metricsGrpcExporterTarget", "https://user:hunter2@otel:4317", "https://***@otel:4317"},
		{"metricsGrpcExporterTarget", "user:hunter 2@otel:4317", "***@otel:4317"},
		{"metricsGrpcExporterTarget", "https://user:hunter?2@otel", "https://***"},
		{"backupURL", "s3://b?region=eu&key=hunter2", "s3://b?region=eu&key=***"},
		{"namesrvAddr", "http://list/hunter2hunter2hunter2/ns", "http://list/***/ns"},
		{"namesrvAddr", "http://list/ns?token=hunter2", "http://list/ns?token=***"},
		{"tls.server.keyPassword", "hunter2", "***"},
	} {
		got := Shown(tt.key, tt.value)
		if got != tt.want || !IsHidden(tt.key, got) || IsHidden(tt.key, tt.value) {
			t.Errorf("%s=%s: shown as %s, want %s; hidden: %t", tt.key, tt.value, got, tt.want, IsHidden(tt.key, got))
		}
		if err := (&ValueError{Key: tt.key, Value: tt.value}); strings.Contains(err.Error(), "hunter") {
			t.Error(err)
		}
	}
	for _, kv := range []KV{{"brokerName", "***"}, {"tieredStoreURL", "file:///a@***"}, {"regionId", "a:b@c"}} {
		if HasSecret(kv) || IsHidden(kv.Key, kv.Value) {
			t.Errorf("%v is taken for a secret", kv)
		}
	}
}

func TestExcerptHidesASecretThatItWouldCut(t *testing.T) {
	t.Parallel()
	if got := Excerpt("http://user:" + strings.Repeat("x", 600) + "@host/" + strings.Repeat("y", 600)); strings.Contains(got, "x") {
		t.Error(got)
	}
}
