// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

func TestConsoleOfMirrorRefusesChanges(t *testing.T) {
	t.Parallel()
	source, standby := startWithStandby(t)
	source.awaitOutput(true, "first-order", "consume", "orders", "--group", "billing", "--max", "1")
	c := &cluster{t: t}
	testrun.Eventually(t, "the console of the mirror shows the group", func() bool {
		_, overview := c.consoleOf(standby, "GET", "/overview")
		status, body := c.consoleOf(standby, "GET", "/groups/billing")
		return strings.Contains(overview, "following") && status == 200 && strings.Contains(body, "orders")
	})
	for _, request := range []string{
		`POST /topics {"name":"refused"}`,
		`DELETE /topics/orders?confirm=yes {}`,
		`POST /topics/orders/messages {"body":"refused"}`,
		`POST /groups {"name":"refused"}`,
		`DELETE /groups/billing?confirm=yes {}`,
		`PUT /groups/billing/offsets {"topic":"orders","to":"beginning"}`,
		`POST /groups/billing/receive {"topic":"orders"}`,
		`PUT /brokers/` + brokerName + `/settings {"key":"defaultQueryMaxNum","value":"7"}`,
		`POST /users {"name":"refused","password":"a-long-password","role":"viewer"}`,
		`POST /access/admin/keys {}`,
	} {
		words := strings.Fields(request)
		if status, body := c.sendToConsole(standby, words[0], words[1], words[2]); status/100 != 4 || !strings.Contains(body, "isamirror") {
			t.Errorf("%s: %d %s", request, status, body)
		}
	}
	standby.awaitOutput(true, "first-order", "message", "browse", "orders")
}
