// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/testcluster"
)

// terminal opens a terminal on which somebody has typed text.
func terminal(t *testing.T, text string) *os.File {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip("no terminals here: ", err)
	}
	t.Cleanup(func() { _ = keyboard.Close() })
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	screen, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip("no terminals here: ", err)
	}
	t.Cleanup(func() { _ = screen.Close() })
	if _, err := keyboard.WriteString(text); err != nil {
		t.Fatal(err)
	}
	return screen
}

// Who deletes at a terminal what is in use is asked first; those who say --yes are not.
func TestDeleteAsksAtATerminal(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{})
	t.Setenv("NAMESRV_ADDR", c.NameServerText())
	for _, topic := range []string{"used", "alsoused", "empty"} {
		must(t, c, "", "topic", "create", topic)
	}
	must(t, c, "", "produce", "used", "a", "b")
	must(t, c, "", "produce", "alsoused", "a", "b")
	must(t, c, "", "consume", "used", "--group", "behind", "--from", "beginning", "--max", "1")
	must(t, c, "", "group", "create", "unused")
	for _, test := range []struct{ typed, args, question, printed string }{
		{"n\n", "group delete behind", "group behind loses 1 unread message of topic used\nDelete group behind? [y/N]", ""},
		{"\n", "topic delete used", "group behind loses 1 unread message\n  stored messages that are deleted: 2\nDelete topic used? [y/N]", ""},
		{"y\nno\n", "topic delete alsoused used", "topic alsoused has no consumer group, and loses 2 unread messages", "alsoused deleted"},
		{"", "topic delete empty", "", "empty deleted"},
		{"", "group delete unused", "", "unused deleted"},
		{"yes\n", "group delete behind", "Delete group behind?", "behind deleted"},
		{"", "topic delete used --yes", "", "used deleted"},
	} {
		atTerminal(t, test.typed, test.args, test.question, test.printed)
	}
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = null.Close() }()
	if render.IsTerminal(null) {
		t.Error("nobody types at " + os.DevNull)
	}
}

// Changes of offsets show their effect before they ask.
func TestOffsetsAskAtATerminal(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, testcluster.Config{})
	must(t, c, "", "topic", "create", "orders", "-q", "1")
	must(t, c, "", "group", "create", "billing")
	must(t, c, "", "produce", "orders", "a", "b")
	for _, test := range []struct {
		typed string
		code  int
		lag   string // afterwards
	}{{"n\n", exitFailed, `"lag":2,"waitingMs"`}, {"y\n", exitOK, `"lag":0,"waitingMs"`}} {
		must(t, c, "", "offset", "reset", "billing", "orders", "--to", "beginning")
		var out, errOut bytes.Buffer
		code := cli.Run(t.Context(), against(c, []string{"offset", "skip", "billing", "orders"}), terminal(t, test.typed), &out, &errOut)
		if code != test.code || !strings.Contains(errOut.String(), "skips 2 unread messages of topic orders\nChange the offsets? [y/N]") {
			t.Errorf("%q: exit %d, printed %q, said %q", test.typed, code, &out, &errOut)
		}
		if list := must(t, c, "", "group", "list", "--long", "-o", "json"); !strings.Contains(list, test.lag) {
			t.Errorf("%q: %s, want %s", test.typed, list, test.lag)
		}
	}
}

func TestTransactionsAndTimersAskAtATerminal(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{})
	t.Setenv("NAMESRV_ADDR", c.NameServerText())
	must(t, c, "", "topic", "create", "orders")
	id := pendingTransactions(t, c, "shop", "orders", 1)[0]
	must(t, c, "", "produce", "orders", "later", "--delay", "1h")
	for _, test := range []struct{ typed, args, question, printed string }{
		{"\n", "transaction commit " + id, "Commit 1 transaction? [y/N]", ""},
		{"y\n", "transaction rollback " + id, "Roll back 1 transaction? [y/N]", "rolled back"},
		{"n\n", "timer cancel --topic orders", "Cancel 1 message? Consumers will not receive them. [y/N]", ""},
		{"", "timer cancel --topic orders --yes", "", "cancelled"},
	} {
		atTerminal(t, test.typed, test.args, test.question, test.printed)
	}
}

func TestYesToDisorderHidesNoQueue(t *testing.T) {
	c := testcluster.Start(t, testcluster.Config{})
	t.Setenv("NAMESRV_ADDR", c.NameServerText())
	must(t, c, "", "topic", "create", "orders", "--queues", "4", "--order")
	must(t, c, "", "produce", "orders", "--queue", "broker-a:3", "a")
	must(t, c, "", "group", "create", "billing")
	must(t, c, "", "offset", "reset", "billing", "orders", "--to", "beginning")
	const disorder = "the change could put messages out of order"
	for _, test := range []struct{ typed, args, question, printed string }{
		{"n\n", "topic shrink orders -q 2", disorder, ""},
		{"n\n", "topic expand orders -q 5", "Add the queues to topic orders? [y/N]", ""},
		{"y\n", "topic expand orders -q 5", disorder, "5 queues instead of 4"},
		{"y\n", "topic update orders --queues 2", disorder, "orders updated"},
		{"", "consume orders --queue broker-a:3 --from beginning --max 1", "", "a"},
	} {
		atTerminal(t, test.typed, test.args, test.question, test.printed)
	}
}

func TestYesRaisesALimitThatAFlagWouldUndo(t *testing.T) {
	g := startGuarded(t, "--auth", "--console=false", "--data", t.TempDir(), "--set", "fileReservedTime=72")
	const undone = "sets fileReservedTime=72 again at the next start"
	g.expect(g.admin, "config set fileReservedTime=30d", false, undone)
	t.Setenv("NAMESRV_ADDR", g.says["name server"])
	t.Setenv(command.AccessKeyVariable, g.admin.AccessKey)
	t.Setenv(command.SecretKeyVariable, g.admin.SecretKey)
	atTerminal(t, "y\n", "config set fileReservedTime=30d", undone, "fileReservedTime=720")
}

// atTerminal runs a command at a terminal on which somebody has typed text, and compares its question and output.
func atTerminal(t *testing.T, typed, args, question, printed string) {
	t.Run(args, func(t *testing.T) {
		var out, errOut bytes.Buffer
		code := cli.Run(t.Context(), strings.Fields(args), terminal(t, typed), &out, &errOut)
		if asked := strings.Contains(errOut.String(), "[y/N]"); !strings.Contains(errOut.String(), question) || asked != (question != "") {
			t.Errorf("asked %q, want %q", errOut.String(), question)
		}
		if !strings.Contains(out.String(), printed) || (out.Len() == 0) != (printed == "") {
			t.Errorf("printed %q, want %q", out.String(), printed)
		}
		if declined := strings.Contains(errOut.String(), "nothing was changed"); (code == exitFailed) != declined {
			t.Errorf("exit %d, said %q", code, errOut.String())
		}
	})
}

// A lower limit of what brokers store deletes messages.
func TestLowerLimitAsksAtATerminal(t *testing.T) {
	t.Setenv("NAMESRV_ADDR", testcluster.Start(t, testcluster.Config{}).NameServerText())
	for _, test := range []struct{ typed, args, question, printed string }{
		{"n\n", "config set fileReservedTime=1", "with fileReservedTime=1 instead of 72, brokers soon delete older messages", ""},
		{"y\n", "config set fileReservedTime=1", "Change it? [y/N]", "fileReservedTime=1, was 72"},
		{"", "config set fileReservedTime=48", "", "fileReservedTime=48, was 1"},
		{"", "config set fileReservedBytes=0 deleteWhen=05", "", "deleteWhen=05"},
		{"n\n", "config set fileReservedBytes=1000", "fileReservedBytes=1000 instead of 0", ""},
		{"", "config set fileReservedTime=2 --yes", "", "fileReservedTime=2, was 48"},
	} {
		atTerminal(t, test.typed, test.args, test.question, test.printed)
	}
}
