// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package rig

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

// StartSecuredJava starts a Java name server and a broker that offer TLS, and stops them when the test ends. The broker serves only one
// administrator. version is "4" or "5". The test cannot be parallel.
func StartSecuredJava(t *testing.T, version string, cert *testcert.Pair, accessKey, secretKey string) (nameServer string) {
	t.Helper()
	t.Setenv("JDK_JAVA_OPTIONS", "-Dtls.test.mode.enable=false -Dtls.server.certPath="+cert.CertFile+" -Dtls.server.keyPath="+cert.KeyFile)
	o := newOracle(t, []string{"authenticationEnabled=true", "authorizationEnabled=true",
		"authenticationMetadataProvider=org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider",
		"authorizationMetadataProvider=org.apache.rocketmq.auth.authorization.provider.LocalAuthorizationMetadataProvider",
		fmt.Sprintf(`initAuthenticationUser={"username":%q,"password":%q}`, accessKey, secretKey)})
	if version == "4" {
		o.set = []string{"aclEnable=true"}
		conf := filepath.Join(o.dir, "home", "conf")
		accounts := fmt.Appendf(nil, "accounts:\n- accessKey: %s\n  secretKey: %s\n  admin: true\n", accessKey, secretKey)
		if err := errors.Join(os.MkdirAll(conf, 0o755), os.WriteFile(filepath.Join(conf, "plain_acl.yml"), accounts, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	o.port = testport.Claim(t, 8, 10, 11)
	if err := o.run("namesrv", version, o.dir, fmt.Sprint(o.port)); err != nil {
		t.Fatal(err)
	}
	g := &JavaGroup{NameServer: o.NameServer(), version: version, brokers: []*oracle{o}}
	g.Start(t, 0)
	g.Master(t)
	return g.NameServer
}
