// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messageadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Unreached examines the result of a query for the queues of a topic, which is spans and queryErr. If no broker has
// answered, err is queryErr. Otherwise missed names the broker groups that may have further queues, or is nil.
// A command that covers a whole topic works on the spans, and then fails with missed.
func Unreached(
	ctx context.Context, a *admin.Conn, t admin.Target, topic string, spans []topicadmin.QueueSpan, queryErr error,
) (missed, err error) {
	partial, ok := errors.AsType[*admin.PartialError](queryErr)
	if queryErr != nil && (!ok || len(partial.Done) == 0) {
		return nil, queryErr
	}
	reached := map[string]bool{}
	clusters := map[string]bool{}
	for _, s := range spans {
		reached[s.Broker.Name] = true
		clusters[s.Broker.Cluster] = true
	}
	t.All = true
	if len(clusters) == 1 {
		t.Cluster = spans[0].Broker.Cluster
	}
	masters, err := a.Masters(ctx, t)
	if errors.Is(err, protocol.ErrAccessControl) {
		return queryErr, nil // The user may read the topic, but may not list the brokers.
	}
	errs := []error{queryErr, err}
	var masterless []string
	for _, b := range masters {
		if b.Addr == "" && !b.Down && !reached[b.Name] {
			masterless = append(masterless, b.Name)
		}
	}
	if groups := a.MayHaveTopic(ctx, masterless, topic); len(groups) > 0 {
		errs = append(errs, fmt.Errorf("%s: %w", admin.FirstOf(groups), admin.ErrNoMaster))
	}
	absent := slices.DeleteFunc(a.Absent(t), func(group string) bool { return reached[group] })
	if groups := a.MayHaveTopic(ctx, absent, topic); len(groups) > 0 {
		errs = append(errs, &admin.AbsentError{Groups: groups})
	}
	return errors.Join(errs...), nil
}
