// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package console_test

import (
	"encoding/base64"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testoidc"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestSignOnIntoALimitedNamespace(t *testing.T) {
	t.Parallel()
	p := testoidc.Start(t)
	p.Config.NamespaceRoles = []string{"test:admin=team-a"}
	r := startWith(t, options{sso: &p.Config})
	r.must("POST", "/topics", map[string]any{"name": "prod%orders", "queues": 1}, nil)
	r.must("PUT", "/namespace-limits", map[string]any{"name": "test", "topics": 1, "retentionHours": 168}, nil)
	claims := testoidc.Claims{"groups": "team-a"}
	browser, _ := r.signOn(p, "/", claims)
	browser.expect("POST /api/v1/topics", `{"name":"orders","queues":1}`, 200, "test%orders")
	browser.expect("GET /namespaces", "", 200, "/ 7d")
	browser.expect("GET /namespaces/test", "", 200, "Stored bytes are uncompressed")
	for _, v := range []visitor{browser, {r, "Authorization", "Bearer " + p.Token(claims)}} {
		v.expect("POST /api/v1/topics/orders/messages", `{"body":"m"}`, 200, "")
		v.expect("POST /api/v1/topics", `{"name":"more","queues":1}`, 400, "the limit is 1")
		v.expect("PUT /api/v1/namespace-limits", `{"name":"test","topics":0}`, 403, "confined")
		v.expect("GET /api/v1/users", "", 403, "confined")
		v.expect("GET /api/v1/topics?namespace=prod", "", 403, "confined")
		v.expect("GET /api/v1/topics/prod%25orders", "", 404, "")
		v.expect("POST /api/v1/dead-letters/g/resend", `{"toTopic":true}`, 403, "no permission")
		if text := v.expect("GET /api/v1/namespaces", "", 200, `"test"`).Body.String(); strings.Contains(text, "prod") {
			t.Errorf("namespaces: %s", text)
		}
	}
}

func TestConfinedUserSeesOnlyItsOwnUsage(t *testing.T) {
	t.Parallel()
	r, _ := startConfined(t)
	for _, topic := range []string{"test%orders", "prod%salaries"} {
		r.must("POST", "/topics", map[string]any{"name": topic, "queues": 1}, nil)
		r.must("POST", "/topics/"+url.PathEscape(topic)+"/messages", map[string]any{"body": strings.Repeat("x", 1000)}, nil)
	}
	r.must("PUT", "/namespace-limits", map[string]any{"name": "test", "storedBytes": 1000}, nil)
	eve := visitor{r, "Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte("eve:"+confinedPassword))}
	testrun.Eventually(t, "the namespace is refused", func() bool {
		status, text := r.callAs("eve", confinedPassword, "POST", "/topics/orders/messages", map[string]any{"body": "m"}, nil)
		return status == http.StatusInsufficientStorage && strings.Contains(text, "has reached its limit of stored bytes")
	})
	var done struct{ Message string }
	r.must("PUT", "/namespace-limits", map[string]any{"name": "test", "storedBytes": 900}, &done)
	if !strings.Contains(done.Message, "Sends to namespace test are refused") {
		t.Errorf("a limit below the stored bytes: %s", done.Message)
	}
	eve.expect("POST /api/v1/topics/orders/messages/batch", `{"messages":[{"body":"m"}]}`, 507, "has reached its limit of stored bytes")
	eve.expect("GET /api/v1/namespaces/prod", "", 403, "confined")
	eve.expect("GET /api/v1/status", "", 200, `"namespace":"test"`)
	for path, want := range map[string]string{"/api/v1/namespaces": `"full":true`, "/api/v1/namespaces/test": `"name":"test%orders"`} {
		if text := eve.expect("GET "+path, "", 200, want).Body.String(); strings.Contains(text, "prod") {
			t.Errorf("%s: %s", path, text)
		}
	}
}

func TestNamespaceIsDeletedInTheConsole(t *testing.T) {
	t.Parallel()
	r, _ := startConfined(t)
	r.must("POST", "/topics", map[string]any{"name": "test%orders", "queues": 1}, nil)
	eve := visitor{r, "Authorization", "Basic " + base64.StdEncoding.EncodeToString([]byte("eve:"+confinedPassword))}
	for _, path := range []string{"test?confirm=yes", "prod?confirm=yes", "prod?dryRun=true"} {
		eve.expect("DELETE /api/v1/namespaces/"+path, "", 403, "confined")
	}
	if status, text := r.call("DELETE", "/namespaces/test", nil, nil); status != http.StatusConflict || !strings.Contains(text, "1 (test%orders)") {
		t.Errorf("without an answer: %d %s", status, text)
	}
	r.must("DELETE", "/namespaces/test?confirm=yes", nil, nil)
	if _, text := r.call("GET", "/namespaces", nil, nil); strings.Contains(text, `"test"`) {
		t.Errorf("the namespaces are %s", text)
	}
}
