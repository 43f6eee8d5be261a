// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/testcluster/testmanual"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
)

// onCall is a single server with the topic, the group and the message that the page for operators on call names.
type onCall struct {
	t            *testing.T
	server       *server
	env          []string
	placeholders *strings.Replacer
	began        time.Time
	member       *client.Consumer // of the group billing
}

// blockingOffset is the offset of the message that the page skips, finds by its key, and resends.
const blockingOffset = 157

func startOnCall(t *testing.T) *onCall {
	const secret = "the-key-of-admin"
	keyFile := filepath.Join(t.TempDir(), "admin.key")
	if err := os.WriteFile(keyFile, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	s := prepare(t, singleServer)
	s.args = append(s.args, "--auth=log", "--first-key-file", keyFile, "--set", "consumerGroupCheckInterval=100")
	s.startReady()
	awaitOutput(t, "started in", 1, []*process{s.process})

	c := &onCall{t: t, server: s, env: []string{"NAMESRV_ADDR=" + s.nameServer, "GODDARD_ACCESS_KEY=admin", "GODDARD_SECRET_KEY=" + secret}}
	c.began = time.Now()
	c.run("goddard topic create orders --queues 1")
	producer := sdkProducer(t, s)
	earlier := make([]*client.Message, blockingOffset)
	for i := range earlier {
		earlier[i] = &client.Message{Topic: "orders", Body: []byte("earlier")}
	}
	if _, err := producer.SendBatch(t.Context(), earlier); err != nil {
		t.Fatal(err)
	}
	sent := sdkSend(t, producer, &client.Message{Topic: "orders", Keys: []string{"order-4711"}, Body: []byte("blocking")})
	c.placeholders = strings.NewReplacer(" ID ", " "+sent.ID+" ", " BROKER ", " laptop ", " TOPIC ", " orders ",
		"/var/lib/goddard", s.data, " --watch", "")
	return c
}

// run runs a command line until it succeeds, because checks of groups and members take a moment. It returns the output.
func (c *onCall) run(line string) (out string) {
	c.t.Helper()
	defer func() { c.t.Logf("%s\n%s", line, out) }()
	home := c.t.TempDir()
	testrun.Eventually(c.t, line+" succeeds", func() bool {
		var err error
		out, err = shell(c.t, home, c.env, line)
		return err == nil
	})
	return out
}

// consume starts a member of a group, and waits until it has the blocking message.
func (c *onCall) consume(group string) *client.Consumer {
	var got inbox
	member := sdkConsumer(c.t, c.server, group, all("orders", got.handle))
	testrun.Eventually(c.t, "the member has the blocking message", func() bool { return got.got()["blocking"] > 0 })
	return member
}

// block stops the member, and moves the group to the blocking message.
func (c *onCall) block() {
	if err := c.member.Close(); err != nil {
		c.t.Fatal(err)
	}
	c.run(fmt.Sprint("goddard offset reset billing orders --queue laptop:0 --yes --to ", blockingOffset))
}

// complete returns a command of the page with the values and arguments that its reader would add.
func (c *onCall) complete(line string) string {
	if strings.HasPrefix(line, "goddard group replay ") { // The time must lie in the group's history.
		return strings.NewReplacer(
			"billing", "mailing",
			`"2026-01-31 10:52"`, fmt.Sprint("@", c.began.UnixMilli()),
			`"2026-01-31 10:56"`, fmt.Sprint("@", time.Now().UnixMilli()),
		).Replace(line)
	}
	switch line {
	case "goddard topic describe":
		return line + " orders"
	case "goddard offset skip billing orders": // The reader has a terminal.
		return line + " --yes"
	case "goddard topic expand":
		return line + " orders --queues 2"
	case "goddard acl grant":
		return line + " shop --consume orders --group billing"
	case "goddard group create billing": // This is the remedy for a missing group.
		return line + "-new"
	case "goddard broker drain": // A single server has no other broker to drain to.
		return line + " --help"
	case "goddard backup status", "goddard mirror status": // This server has neither scheduled backups nor a mirror.
		return line + " --help"
	case "goddard doctor":
		return line + " " + strings.Join(c.server.args[2:], " ")
	}
	return c.placeholders.Replace(line)
}

// Each command of the page succeeds at a single server, in the situation that its section describes.
func TestOnCallPage(t *testing.T) {
	t.Parallel()
	c := startOnCall(t)
	c.member = c.consume("billing")
	resent := false
	for _, section := range regexp.MustCompile(`(?m)^##+ `).Split(readPage(t, "docs/operate/on-call.md"), -1) {
		if strings.HasPrefix(section, "Skip one message") {
			c.block()
		}
		if strings.HasPrefix(section, "Replay") { // Earlier sections have stopped billing, and made it orderly.
			c.consume("mailing")
		}
		for _, line := range testmanual.Commands(section) {
			c.run(c.complete(line))
		}
		if strings.HasPrefix(section, "Resend a dead letter") {
			c.member = c.consume("billing") // The skipped message returns only if it became a dead letter, and was resent.
			resent = true
		}
	}
	if !resent {
		t.Error("the section on dead letters is not recognized")
	}
}
