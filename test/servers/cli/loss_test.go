// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"errors"
	"testing"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestCommandsThatCouldRemoveUnreadMessages(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	must(t, c, "", "topic", "create", "orders", "--queues", "2", "--broker", "broker-b")
	must(t, c, "", "group", "create", "billing")
	must(t, c, "", "produce", "orders", "a", "b", "c", "d")
	must(t, c, "", "offset", "reset", "billing", "orders", "--to", "earliest", "--yes")
	const loss = "group billing loses 4 unread messages"
	for _, s := range []invocation{
		{"a typing error", "config set fileReservedTime=0", exitFailed, "", loss},
		{"mqadmin", "mqadmin updateBrokerConfig -c DefaultCluster -k fileReservedTime -v 0", exitFailed, "", loss},
		{"no broker has changed", "config get fileReservedTime -b broker-a", exitOK, `.*72\n`, ""},
		{"a harmless limit", "config set fileReservedTime=48", exitOK, `.*`, "instead of 72"},
		{"an unknown unit", "config set fileReservedBytes=500G", exitUsage, "", "such as 500GB"},
		{"seconds", "config set transactionCheckInterval=300", exitOK, `.*`, "take only 10.5s"},
		{"minutes", "topic create chat -a message.type=LITE -a lite.topic.expiration=24", exitOK, `.*`, "deleted after 24m"},
		{"no retries", "group update billing --retry-queues 0", exitOK, `.*`, "become dead letters at once"},
		{"fewer queues by trial", "topic update orders --queues 1 --dry-run", exitOK, `.*`, "stay readable until they are consumed"},
		{"fewer queues by force", "topic update orders --queues 1 --force", exitOK, `.*`,
			"hides 2 unread messages. To undo that, run 'goddard topic update orders --read-queues 2'"},
		{"undo", "topic update orders --read-queues 2", exitOK, `.*`, ""},
		{"as before", "topic update orders --queues 2", exitOK, `.*`, ""},
		{"fewer queues", "topic update orders --queues 1", exitOK, `.*`, "all 2 queues stay readable"},
		{"--force", "config set fileReservedTime=0 --force", exitOK, `.*was 48\n`, ""},
		{"its own time", "topic update orders --retention 1d", exitOK, `.*`, ""},
		{"back to the default", "topic update orders --retention default", exitFailed, "", loss},
	} {
		s.run(t, c, "")
	}
	invocation{"a file", "cluster apply -", exitFailed, "", loss}.run(t, c, "topics: [{name: orders, queues: 2, brokers: [broker-b]}]")

	a, err := client.NewAdmin(client.NameServers(c.NameServers[0].Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	remove := client.Attributes{"reserve.time": ""}
	if err := a.SetTopicAttributes(t.Context(), "orders", remove); !errors.Is(err, client.ErrWouldLoseMessages) {
		t.Errorf("the Go client gets %v", err)
	}
	if err := a.ForceTopicAttributes(t.Context(), "orders", remove); err != nil {
		t.Error(err)
	}
	for _, s := range []invocation{
		{"its own time again", "topic update orders --retention 1d", exitOK, `.*`, ""},
		{"--yes", "topic update orders --retention default --yes", exitOK, `.*`, loss},
		{"a deletion", "topic delete orders", exitFailed, "", loss},
	} {
		s.run(t, c, "")
	}
}

func TestWarningsAboutDiskLevels(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for _, s := range []invocation{
		{"early cleaning", "config set diskSpaceCleanForciblyRatio=30", exitOK, `.*`, "except unexpired ones that a group holds"},
		{"a low level of refusal", "config set diskSpaceWarningLevelRatio=9", exitOK, `.*`, "refuse all sends while their disk is more than 35 % full"},
	} {
		s.run(t, c, "")
	}
}
