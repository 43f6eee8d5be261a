// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"slices"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type consentKey struct{}

// Consenting returns a context whose changes of settings, topics and groups may do some kinds of harm, besides those that
// ctx permits. Brokers refuse any other harm, see protocol.NeedsForce.
func Consenting(ctx context.Context, c protocol.Consent) context.Context {
	return context.WithValue(ctx, consentKey{}, consentOf(ctx)|c)
}

// Force is Consenting with protocol.ConsentAll. If force is false, it returns ctx.
func Force(ctx context.Context, force bool) context.Context {
	if !force {
		return ctx
	}
	return Consenting(ctx, protocol.ConsentAll)
}

func consentOf(ctx context.Context) protocol.Consent {
	c, _ := ctx.Value(consentKey{}).(protocol.Consent)
	return c
}

// withConsent returns a copy of req with the consent of ctx, or req itself if brokers do not guard it.
func withConsent(ctx context.Context, req *remoting.Command) *remoting.Command {
	switch req.Code {
	case protocol.UpdateAndCreateTopic, protocol.UpdateAndCreateTopicList, protocol.ApplyDefinitions,
		protocol.UpdateAndCreateSubscriptionGroup, protocol.UpdateAndCreateSubscriptionGroupList,
		protocol.UpdateBrokerConfig, protocol.UnsetBrokerConfig:
	default:
		return req
	}
	consenting := *req
	consenting.Fields = slices.Clone(req.Fields)
	consentOf(ctx).AddTo(&consenting.Fields)
	return &consenting
}
