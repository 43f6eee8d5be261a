// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metasync

import "testing"

func TestSecretsAreNotPublishedAsSharedSettings(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		key, value string
		want       bool
	}{
		{"metricsGrpcExporterTarget", "https://otel:4317", true},
		{"metricsGrpcExporterTarget", "https://user:password@otel:4317", false},
		{"metricsGrpcExporterTarget", "otel:4317?token=t", false},
		{"metricsGrpcExporterHeader", "", false},
	} {
		if got := mayPublish(tt.key, tt.value); got != tt.want {
			t.Errorf("%s=%s: got %t", tt.key, tt.value, got)
		}
	}
}
