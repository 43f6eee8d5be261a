// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/clusterkey"
)

func TestWarningWithoutClusterKey(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, bytes.Repeat([]byte("k"), 64), 0o600); err != nil {
		t.Fatal(err)
	}
	key, err := clusterkey.Open(clusterkey.Config{File: file})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		name string
		host string
		key  *clusterkey.Key
		want bool
	}{
		{"all addresses", "0.0.0.0", nil, true},
		{"one address", "192.0.2.1", nil, true},
		{"this machine", "127.0.0.1", nil, false},
		{"with a key", "0.0.0.0", key, false},
	} {
		var out bytes.Buffer
		cfg := Defaults(true, true)
		cfg.Cluster, cfg.Logger = &ClusterConfig{}, slog.New(slog.NewTextHandler(&out, nil))
		cfg.NameServer.Listen.Bind, cfg.Broker.Identity.Bind = row.host, "127.0.0.1"
		n := newNode(cfg)
		n.key = row.key
		n.warnWithoutKey()
		if got := strings.Contains(out.String(), "--cluster-key-file"); got != row.want {
			t.Errorf("%s: warning %v, want %v: %s", row.name, got, row.want, &out)
		}
	}
}
