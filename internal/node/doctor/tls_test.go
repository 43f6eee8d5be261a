// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
)

func TestCertificateMustNameTheAdvertisedHosts(t *testing.T) {
	t.Parallel()
	pair := testcert.Authority(t).Server(t, "server")
	cfg := doctorConfig(t)
	cfg.TLS.Settings.ServerCert, cfg.TLS.Settings.ServerKey = pair.CertFile, pair.KeyFile
	if got := diagnosed(t, cfg)["TLS"]; got.Severity != OK {
		t.Errorf("with the right name: %+v", got)
	}
	cfg.Broker.Identity.MappedHost = "mq4"
	cfg.Listeners = []node.ListenerConfig{{Name: "clients", Bind: "127.0.0.1:0", Advertised: "mq0:9880"}}
	if got := diagnosed(t, cfg)["TLS"]; got.Severity != Warning || !strings.Contains(got.Text, "does not name mq0, mq4") {
		t.Errorf("with other names: %+v", got)
	}
}
