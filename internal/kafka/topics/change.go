// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topics

// What all requests that change topics share.

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// maxTopics limits the topics in one request, because each costs requests to the brokers.
	maxTopics = 10_000
	// changeTimeout limits the change of one topic.
	changeTimeout = 30 * time.Second
)

// checkCount returns an error if a request names more than maxTopics topics.
func checkCount(n int) error {
	if n > maxTopics {
		return backend.Refuse(kerr.InvalidRequest, "the request names %d topics, and at most %d are allowed", n, maxTopics)
	}
	return nil
}

// changes makes the changes of one request, one topic after the other.
type changes struct {
	call    *backend.Call
	actions auth.Actions // The client needs one of these on each topic.
	count   int          // is the number of topics in the request
}

// run calls change with the stored name of a topic, and returns the error code and the text for the response.
func (c changes) run(ctx context.Context, name string, change func(ctx context.Context, stored string) error) (int16, *string) {
	var stored string
	err := checkCount(c.count)
	if err == nil {
		stored, err = c.call.Topic(name, c.actions)
	}
	if err == nil {
		err = finish(ctx, c.call, stored, change)
	}
	return c.call.Code(err, kerr.RequestTimedOut), backend.Text(err)
}

// finish calls change unless ctx has ended. A change that has begun goes on without its client, because it has several steps.
func finish(ctx context.Context, call *backend.Call, stored string, change func(ctx context.Context, stored string) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
	defer cancel()
	defer call.Cluster.ForgetTopic(stored)
	err := change(ctx, stored)
	if protocol.NeedsForce(err) || errors.Is(err, admin.ErrInvalid) || admin.IsCode(err, protocol.InvalidParameter) {
		return backend.Refuse(kerr.PolicyViolation, "%v", err)
	}
	return err
}
