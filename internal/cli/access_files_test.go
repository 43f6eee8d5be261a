// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
)

func TestFilesOfACL1GrantNoMoreThanInRocketMQ(t *testing.T) {
	t.Parallel()
	const acl2 = "authenticationEnabled=true\nauthorizationEnabled=true\n"
	for _, row := range []struct {
		name, settings       string
		file                 bool
		warning              string
		accounts, whiteLists bool
	}{
		{"leftover switch", acl2 + "aclEnable=true", false, "the users of ACL 2 are checked", false, false},
		{"finished migration", acl2 + "migrateAuthFromV1Enabled=true", false, "the users of ACL 2 are checked", false, false},
		{"leftover switch and file", acl2 + "aclEnable=true", true, "need migrateAuthFromV1Enabled=true", false, false},
		{"migration", acl2 + "migrateAuthFromV1Enabled=true", true, "", true, false},
		{"ACL 1", "aclEnable=true", true, "", true, true},
	} {
		home := t.TempDir()
		if err := os.Mkdir(filepath.Join(home, "conf"), 0o700); err != nil {
			t.Fatal(err)
		}
		if row.file {
			writeFile(t, filepath.Join(home, "conf", "plain_acl.yml"),
				"globalWhiteRemoteAddresses: [192.0.2.*]\naccounts:\n- {accessKey: example, secretKey: 12345678, whiteRemoteAddress: 192.0.2.1}\n")
		}
		s, err := loadFile(t, roles{nameServer: true, broker: true}, row.settings, "--set", "rocketmqHome="+home)
		if err != nil {
			t.Fatal(err)
		}
		c := s.node.Access
		if s.accessFault != nil || c.Guard.LogOnly || c.Guard.NoAuthorization || (c.Plain != nil) != row.accounts || !strings.Contains(strings.Join(s.warnings, "\n"), row.warning) {
			t.Fatalf("%s: %+v, %v, %q", row.name, c, s.accessFault, s.warnings)
		}
		if row.accounts {
			if p, err := c.Plain.Read(); err != nil || (len(p.Trusted) > 0) != row.whiteLists || (p.Users[0].Trusted != "") != row.whiteLists {
				t.Errorf("%s: %+v, %v", row.name, p, err)
			}
		}
	}
}

func TestAdviceForACertificateWithoutAlternativeNames(t *testing.T) {
	t.Parallel()
	ca := testcert.Authority(t)
	pair := ca.Sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "foo.com"}})
	p := start(t, quiet(t, "server", "--set", "tls.server.certPath="+pair.CertFile, "--set", "tls.server.keyPath="+pair.KeyFile)...)
	for _, extra := range []string{tlsVariable + "=true", tlsServerNameVariable + "=foo.com", tlsInsecureVariable + "=true"} {
		code, _, text := command(t, []string{tlsCAVariable + "=" + ca.CertFile, extra}, "topic", "list", "-n", p.says["name server"])
		if advised := strings.HasPrefix(extra, tlsInsecureVariable); (code == 0) != advised || !advised && !strings.Contains(text, "has no alternative names") {
			t.Errorf("%s: code %d: %s", extra, code, text)
		}
	}
}
