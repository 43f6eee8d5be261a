// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// rocketMQHome returns a directory with conf/rmq-proxy.json and conf/broker.conf.
func rocketMQHome(t *testing.T, proxyJSON, brokerConf string) string {
	t.Helper()
	conf := filepath.Join(t.TempDir(), "conf")
	if err := errors.Join(os.Mkdir(conf, 0o700), os.WriteFile(filepath.Join(conf, "rmq-proxy.json"), []byte(proxyJSON), 0o600),
		os.WriteFile(filepath.Join(conf, "broker.conf"), []byte(brokerConf), 0o600)); err != nil {
		t.Fatal(err)
	}
	return filepath.Dir(conf)
}

func TestConvertProxyFile(t *testing.T) {
	t.Parallel()
	home := rocketMQHome(t, `{"grpcServerPort": 9, "maxMessageSize": 7, "authenticationEnabled": true, "grpcBossLoopNum": 2}`, "authenticationEnabled=false")
	var out, notes strings.Builder
	code := Run(t.Context(), []string{"config", "convert", filepath.Join(home, "conf", "broker.conf"), filepath.Join(home, "conf", "rmq-proxy.json")}, nil, &out, &notes)
	for _, want := range []string{"grpcServerPort=9", "grpcMaxBodySize=7", "authenticationEnabled=true"} {
		if code != exitOK || !strings.Contains(out.String(), want) || !strings.Contains(notes.String(), "grpcBossLoopNum has no effect") {
			t.Errorf("exit code %d, want %s:\n%s%s", code, want, &out, &notes)
		}
	}
}
