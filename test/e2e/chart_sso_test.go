// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testoidc"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestChartWithSingleSignOn(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	ca, err := os.ReadFile(p.Config.CAFile)
	if err != nil {
		t.Fatal(err)
	}
	secrets := map[string]map[string]string{
		"mq-oidc":    {"client-secret": testoidc.ClientSecret, "session-key": strings.Repeat("s", 64)},
		"company-ca": {"ca.crt": string(ca)},
	}
	pods, _ := installChartWith(t, secrets, `
replicas: 1
oidc:
  issuer: `+p.Config.Issuer+`
  clientID: goddard
  consoleURL: https://mq.test
  secretName: mq-oidc
  caSecretName: company-ca
  audience: api
  rolesClaim: memberOf
  nameClaim: email
  sessionTime: 1h
  namespaceRoles: ["test:viewer=cn=team,ou=groups"]
  operators: [other, "cn=mq,ou=groups"]`)
	console := regexp.MustCompile(`console +(http://\S+)`)
	testrun.Eventually(t, "the server prints its console", func() bool { return console.MatchString(pods[0].log.String()) })
	req, err := http.NewRequest("GET", console.FindStringSubmatch(pods[0].log.String())[1]+"/api/v1/account", nil)
	if err != nil {
		t.Fatal(err)
	}
	token := p.Token(testoidc.Claims{"aud": "api", "memberOf": "cn=mq,ou=groups", "email": "alice@mq.test"})
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if body, _ := io.ReadAll(resp.Body); !strings.Contains(string(body), `"oidc:alice@mq.test","role":"operator"`) {
		t.Errorf("%s: %s", resp.Status, body)
	}
	if strings.Contains(pods[0].log.String(), testoidc.ClientSecret) {
		t.Error("the client secret is in the log")
	}
}

func TestChartRefusesHalfOfSingleSignOn(t *testing.T) {
	t.Parallel()
	const client = "issuer: 'https://login.test', clientID: mq, consoleURL: 'https://mq.test', secretName: s"
	for values, want := range map[string]string{
		"oidc: {admins: [ops]}":      "needs oidc.issuer",
		"oidc: {clientSecret: text}": "clientSecret",
		"oidc: {" + client + "}":     "needs oidc.admins",
	} {
		if _, err := renderChart(t, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", values, err, want)
		}
	}
	if text, err := renderText(t, "oidc: null"); err != nil || strings.Contains(string(text), "OIDC") {
		t.Errorf("without values for single sign-on: %v\n%s", err, text)
	}
}
