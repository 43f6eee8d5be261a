// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/testcert"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// A mirror reads Java servers with access control over TLS. With a wrong secret key, its status has the reason.
func TestMirrorWithCredentialsAndTLS(t *testing.T) {
	rig.Long(t)
	for _, version := range []string{"4", "5"} {
		t.Run(version, func(t *testing.T) {
			const accessKey, messages = "mirrorAdmin", 200
			secretKey, authority := rand.Text(), testcert.Authority(t)
			ns := rig.StartSecuredJava(t, version, authority.Server(t, "source"), accessKey, secretKey)
			p, err := client.NewProducer(client.NameServers(ns), client.SignWith(client.Credentials{AccessKey: accessKey, SecretKey: secretKey}), client.SendTimeout(time.Minute))
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = p.Close() }()
			for range messages {
				if _, err := p.Send(t.Context(), &client.Message{Topic: variedTopic, Body: []byte(strings.Repeat("x", 2000))}); err != nil {
					t.Fatal(err)
				}
			}
			t.Setenv("GODDARD_MIRROR_SECRET_KEY", secretKey)
			mirror := rig.StartMirror(t, ns, "--mirror-access-key", accessKey, "--mirror-tls-ca", authority.CertFile)
			awaitCopy(t, mirror, func(string) bool { return true })
			mirror.Restart(t)
			awaitCopy(t, mirror, func(string) bool { return true })
			if got := storedMessages(t, serverAt{broker: mirror.Broker}, variedTopic); len(got) != messages {
				t.Errorf("the mirror has %d messages, want %d", len(got), messages)
			}
			t.Setenv("GODDARD_MIRROR_SECRET_KEY", "wrong"+secretKey)
			mirror.Restart(t)
			within(t, "the status names the signature", func() bool {
				return strings.Contains(string(ask(t, mirror.NameServer, protocol.GetMirrorStatus)), "signature")
			})
		})
	}
}
