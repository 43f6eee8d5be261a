// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Changes that could remove unread messages: PREVIEW_CHANGE (902170, Goddard only), and the check of other requests.

package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/handler"
	"github.com/goddard-mq/goddard/internal/broker/replica/metasync"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/lossguard"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/stallcheck"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// PreviewChange returns the handler of protocol.PreviewChange.
func PreviewChange(guard *lossguard.Guard, stalls *stallcheck.Checker, identities Identities) router.HandlerFunc {
	return func(x *remoting.Exchange) (*remoting.Command, error) {
		var change protocol.ProposedChange
		if err := handler.DecodeBody(x, &change); err != nil {
			return nil, err
		}
		costs, err := guard.Assess(&change)
		if err != nil {
			return nil, err
		}
		if costs.Stalls, err = stalls.Check(&change); err != nil {
			return nil, err
		}
		if change.Order {
			costs.Order = guard.JudgeOrder(x.Context(), &change, nil, false)
		}
		costs.IDs = identities.of(change.Identify)
		costs.Typed = true
		if costs.Guarded {
			uncounted, err := guard.Uncounted(&change)
			if err != nil {
				return nil, err
			}
			costs.Needs = costs.Harms() | uncounted
		}
		return handler.JSON(costs), nil
	}
}

func consentOf(x *remoting.Exchange) protocol.Consent { return protocol.ConsentIn(x.Request.Fields) }

// guarded returns a change that must pass the guard before it is decided or executed. own is the request as this broker
// executes it, and shared as it is decided for the cluster, or with all false for some broker groups.
func guarded(
	guard *lossguard.Guard, change scoped, own *lossguard.Request, shared func(all bool) *lossguard.Request,
) scoped {
	next := change
	next.decide = func(ctx context.Context, groups []string, all bool) (metasync.Decision, error) {
		request := shared(all)
		verdict, err := guard.CheckGroups(ctx, request, groups, all)
		if err == nil {
			err = guard.CheckOrder(ctx, request, groups, all)
		}
		if err != nil {
			return metasync.Decision{}, err
		}
		d, err := change.decide(ctx, groups, all)
		if err == nil {
			verdict.Done()
		}
		return d, err
	}
	next.execute = func() (*remoting.Command, error) {
		verdict, err := guard.Check(own)
		if err == nil {
			err = guard.CheckOrder(context.Background(), own, nil, false)
		}
		if err != nil {
			return nil, err
		}
		resp, err := change.execute()
		if err == nil {
			verdict.Done()
		}
		return resp, err
	}
	return next
}

// always is the argument shared of guarded for a request that means the same in each scope.
func always(r *lossguard.Request) func(bool) *lossguard.Request {
	return func(bool) *lossguard.Request { return r }
}

// settingsRequest returns the request that gives settings new values.
func settingsRequest(values []config.KV, consent protocol.Consent) *lossguard.Request {
	r := &lossguard.Request{Consent: consent}
	r.Settings = make(map[string]string, len(values))
	for _, kv := range values {
		r.Settings[kv.Key] = kv.Value
	}
	return r
}

// serveGuarded serves a change of settings. A broker executes such a change also after the decision, and must not check
// it again then, because it is already in effect elsewhere.
func (h *SettingsHandler) serveGuarded(
	x *remoting.Exchange, change scoped, own *lossguard.Request, shared func(all bool) *lossguard.Request,
) (*remoting.Command, error) {
	var scope protocol.Scope
	if err := header.Decode(x.Request.Fields, &scope); err != nil {
		return nil, err
	}
	if scope.Decided == "" || !h.Sharing.Master.Controlled() {
		change = guarded(h.Guard, change, own, shared)
	}
	return h.Sharing.serve(x, change)
}

// Reload changes the settings that differ after the configuration was loaded again. If the new limits are refused, the
// other settings still change.
func (h *SettingsHandler) Reload(changes []config.KV) error {
	verdict, refusal := h.Guard.Check(settingsRequest(changes, 0))
	if refusal != nil {
		others := slices.DeleteFunc(slices.Clone(changes), func(kv config.KV) bool { return lossguard.IsLimit(kv.Key) })
		return errors.Join(refusal, h.Change(others, "local"))
	}
	if err := h.Change(changes, "local"); err != nil {
		return err
	}
	verdict.Done()
	return nil
}
