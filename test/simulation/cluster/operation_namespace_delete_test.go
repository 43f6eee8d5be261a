// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cluster

import (
	"fmt"
	"math/rand/v2"

	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

var _ = register(feature{name: "namespace-delete", share: 0.1, operation: deleteNamespace})

// deleteNamespace gives a namespace a topic and a group, and repeats its deletion until that succeeds.
func deleteNamespace(w *world, _ *rand.Rand) {
	if w.has("upgrade") { // The deletion waits for its end.
		return
	}
	const fact = "the objects of a deleted namespace"
	w.set(fact, "[]", func() error {
		if _, err := topicadmin.SetTopic(w.ctx, w.admin(), everywhere, protocol.NewTopicConfig("leaver%clips")); err != nil {
			return err
		}
		if _, err := groupadmin.SetGroup(w.ctx, w.admin(), everywhere, protocol.NewSubscriptionGroupConfig("leaver%cut")); err != nil {
			return err
		}
		plan, err := change.Make(w.ctx, w.admin(), everywhere, &change.DeleteNamespace{Namespace: "leaver"}, change.Yes)
		if err != nil {
			return err
		}
		return errOf(plan.Apply(w.ctx))
	}, func() ([]string, error) {
		h, err := accessadmin.ReadHoldings(w.ctx, w.admin(), everywhere, "leaver")
		if err != nil {
			return nil, err
		}
		return []string{fmt.Sprint(append(h.Topics(), h.Groups()...))}, nil
	})
}
