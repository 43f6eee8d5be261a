// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// creationNotice tells the user if a message has created its topic, because the name may be a typing mistake.
//
// The response to a send does not contain that fact. So creationNotice asks the name servers for the topic just before
// and after the first message is stored.
type creationNotice struct {
	conn  *admin.Conn // nil if there is nothing more to find out
	topic string
	out   io.Writer
}

// newCreationNotice returns a notice for a topic. The caller must close it.
func newCreationNotice(to command.Connection, timeout time.Duration, topic string) creationNotice {
	n := creationNotice{topic: topic, out: to.ErrOut()}
	to.ErrOut = nil
	n.conn, _ = to.Admin(timeout) // Messages can be sent without the notice.
	return n
}

func (n *creationNotice) close() {
	if n.conn != nil {
		_ = n.conn.Close()
		n.conn = nil
	}
}

// beforeSend closes the notice unless the topic is known to be missing.
func (n *creationNotice) beforeSend(ctx context.Context) {
	if n.conn == nil {
		return
	}
	if _, err := n.conn.TopicRoute(ctx, n.topic); !errors.Is(err, admin.ErrNoTopic) {
		n.close()
	}
}

// afterStore prints the notice if the topic was missing before the send, and exists now.
func (n *creationNotice) afterStore(ctx context.Context, stored client.SendResult, delayed bool) {
	defer n.close()
	hadMessages := stored.Offset > 0 && !delayed // The offset of a delayed message belongs to a system topic.
	if n.conn == nil || hadMessages || !n.waitForRoute(ctx) {
		return
	}
	_, _ = render.Fprintf(n.out, "goddard: created topic %s at %s, because it did not exist\n", n.topic, stored.Queue.Broker)
}

// waitForRoute reports whether the broker registers the topic within the timeout.
func (n *creationNotice) waitForRoute(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, n.conn.Timeout())
	defer cancel()
	for {
		if _, err := n.conn.TopicRoute(ctx, n.topic); !errors.Is(err, admin.ErrNoTopic) {
			return err == nil
		}
		if !sleep.For(ctx, 20*time.Millisecond) {
			return false
		}
	}
}
