// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/cli/messagecmd"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

func TestTimerCommands(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{Brokers: 2})
	for _, topic := range []string{"reminders", "bills"} {
		must(t, c, "", "topic", "create", topic, "--queues", "1")
	}
	send := func(topic, body string, options ...string) messagecmd.SentLine {
		t.Helper()
		var line messagecmd.SentLine
		out := must(t, c, "", append([]string{"produce", topic, body, "-k", "key-" + body, "-o", "json"}, options...)...)
		if err := json.Unmarshal([]byte(out), &line); err != nil {
			t.Fatal(err)
		}
		return line
	}
	at := time.Now().Add(2 * time.Hour).Truncate(time.Second)
	third := send("reminders", "c", "--delay", "3h")
	second := send("reminders", "b", "--deliver-at", at.Format("2006-01-02T15:04:05"))
	first := send("reminders", "a", "--delay", "1h")
	bill := send("bills", "d", "--deliver-at", fmt.Sprint("@", time.Now().Add(90*time.Minute).UnixMilli()))
	if second.DeliverAt != render.JSONTime(at) || second.RecallHandle == "" || second.Offset != -1 {
		t.Errorf("produce printed %+v", second)
	}
	if out := must(t, c, "", "produce", "bills", "e", "--delay", "5h"); !strings.Contains(out, "  delivered at ") || !strings.Contains(out, "  recall handle ") {
		t.Errorf("produce printed %q", out)
	}
	if out := must(t, c, "", "timer", "list"); strings.Index(out, first.ID) > strings.Index(out, bill.ID) ||
		strings.Index(out, bill.ID) > strings.Index(out, second.ID) || strings.Index(out, second.ID) > strings.Index(out, third.ID) {
		t.Errorf("not in the order of delivery: %s", out)
	}
	runSteps(t, c, []step{
		{"list", "timer list", []string{"DELIVERED AT             TOPIC      ID ", at.Format("2006-01-02 15:04:05.000") + "  reminders  " + second.ID + "  key-b  broker-"}, ""},
		{"list a range of time as JSON", "timer list -t reminders --from 70m --until 150m -o json", []string{
			`{"id":"` + second.ID + `","topic":"reminders","keys":["key-b"],"broker":"` + second.Broker + `","deliverAt":"` + render.JSONTime(at) + `"`, `"recallHandle":"` + second.RecallHandle + `"}` + "\n",
		}, ""},
		{"list the first", "timer list --limit 1 -o json", []string{first.ID}, ""},
		{"list from nowhere", "timer list --from soon", nil, "--from soon: want a time such as"},
		{"count", "timer count", []string{"TOPIC      COUNT\nbills      2\nreminders  3\n"}, ""},
		{"cancel nothing", "timer cancel", nil, "no message specified: use an ID or --topic"},
		{"cancel an id in a range of time", "timer cancel -y --until 2h " + bill.ID, nil, "an ID cannot be used together with --from or --until"},
		{"cancel an id of another topic", "timer cancel -y --topic reminders " + bill.ID, nil, "topic reminders has no waiting message with this id"},
		{"cancel a handle of another topic", "timer cancel -y --topic reminders " + bill.RecallHandle, nil, "the message belongs to topic bills"},
		{"cancel by recall handle", "timer cancel -y " + second.RecallHandle, []string{second.ID + "  topic reminders  cancelled\n"}, ""},
		{"cancel by id, one that does not exist", "timer cancel -y -o json nothing " + bill.ID, []string{`{"id":"` + bill.ID + `","topic":"bills","broker":"` + bill.Broker + `","done":"cancelled"}`}, "nothing: no broker has a timed message with this id"},
		{"cancel again", "timer cancel -y " + bill.ID, nil, "already cancelled"},
		{"cancel a range of time", "timer cancel -y --topic reminders --until 70m", []string{first.ID + "  topic reminders  cancelled\n"}, ""},
		{"cancel all of a topic", "timer cancel -y --topic reminders", []string{third.ID}, ""},
		{"cancel all again", "timer cancel -y --topic reminders", []string{"topic reminders has no such timed messages\n"}, ""},
		{"count the rest", "timer count -o json", []string{`{"topic":"bills","count":1}` + "\n"}, ""},
	})
	early := send("bills", "early-body", "--delay", "30m")
	runSteps(t, c, []step{
		{"deliver nothing", "timer deliver", nil, "no message specified: use an ID or --topic"},
		{"deliver a cancelled message", "timer deliver " + bill.ID, nil, "already cancelled"},
		{"deliver by id", "timer deliver " + early.ID, []string{early.ID + "  topic bills  delivered\n"}, ""},
		{"find the delivered message", "consume bills", []string{"early-body"}, ""},
		{"deliver again", "timer deliver " + early.ID, nil, "already delivered"},
		{"cancel after the delivery", "timer cancel -y " + early.RecallHandle, nil, "already delivered"},
		{"deliver all of a topic", "timer deliver --topic bills -o json", []string{`"done":"delivered"`}, ""},
		{"deliver all again", "timer deliver --topic bills", []string{"topic bills has no such timed messages\n"}, ""},
		{"two times", "produce bills x --deliver-at 1h --delay 2h", nil, "--deliver-at cannot be used together with --delay"},
	})
}

// Commands that list nothing report it on standard error, unless their output is for programs.
func TestEmptyLists(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for command, want := range map[string]string{
		"transaction list --group nobody": "no pending transactions found\n",
		"timer list --from 100h":          "no pending timed messages found\n",
		"timer count":                     "no pending timed messages found\n",
	} {
		if got := run(t, c, "", strings.Fields(command)...); got.code != exitOK || got.out != "" || got.err != want {
			t.Errorf("%s: exit code %d, printed %q, on standard error %q, want %q", command, got.code, got.out, got.err, want)
		}
		if got := run(t, c, "", strings.Fields(command+" -o json")...); got.code != exitOK || got.out+got.err != "" {
			t.Errorf("%s -o json: exit code %d, printed %q, %q", command, got.code, got.out, got.err)
		}
	}
}

func TestDeletionCountsNoTimersOfAnEarlierTopic(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	for _, bodies := range []string{"old older", "new newer newest"} {
		must(t, c, "", "topic", "create", "orders")
		must(t, c, "", strings.Fields("produce orders --delay 1h "+bodies)...)
		got := runAt(t, c, "topic delete orders --dry-run")
		want := change.LostTimed(int64(len(strings.Fields(bodies)))).Text.String()
		if got.code != exitOK || !strings.Contains(got.out+got.err, want) {
			t.Errorf("%+v, want %q", got, want)
		}
		must(t, c, "", "topic", "delete", "orders", "--yes")
	}
}
