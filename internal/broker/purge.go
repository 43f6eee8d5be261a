// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

// PLAN_PURGE (900210) and PURGE_TOPIC (900211): Goddard only.

import (
	"context"

	"github.com/goddard-mq/goddard/internal/broker/upkeep/purge"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openPurges opens the table of purged topics.
func (b *Broker) openPurges(_ context.Context, d *Deps) (err error) {
	b.purges.service, err = purge.Open(purge.Deps{
		Logger:  b.log,
		FS:      d.FS,
		Root:    b.cfg.Load().Store.Root,
		Format:  b.format,
		State:   b.state,
		Store:   b.store,
		Topics:  b.topics,
		Retries: b.retries,
		Pop:     b.pop,
		Refusal: b.refusal,
	})
	return err
}

type purgeHandler struct{ service *purge.Service }

func (h purgeHandler) plan(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PlanPurgeHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	plan, err := h.service.Plan(&req)
	if err != nil {
		return nil, err
	}
	return jsonAnswer(plan), nil
}

func (h purgeHandler) purge(x *remoting.Exchange) (*remoting.Command, error) {
	var req protocol.PurgeHeader
	if err := header.Decode(x.Request.Fields, &req); err != nil {
		return nil, err
	}
	if err := h.service.Purge(&req); err != nil {
		return nil, err
	}
	return okAnswer, nil
}
