// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/quota"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// allBrokers returns the masters and the slaves of a target, sorted. It is an error if there are none.
func allBrokers(ctx context.Context, a *admin.Conn, t admin.Target) ([]admin.Broker, error) {
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	var brokers []admin.Broker
	for name, group := range info.BrokerAddrTable {
		if group == nil {
			continue
		}
		for _, addr := range group.BrokerAddrs {
			if b := (admin.Broker{Cluster: group.Cluster, Name: name, Addr: addr}); t.Has(b) {
				brokers = append(brokers, b)
			}
		}
	}
	if len(brokers) == 0 {
		return nil, errors.New("no such broker is registered")
	}
	slices.SortFunc(brokers, func(a, b admin.Broker) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Addr, b.Addr)) })
	return brokers, nil
}

// ErrNoQuotas is wrapped by the error of a broker that does not know quotas.
var ErrNoQuotas = errors.New("the broker has no quotas: it is RocketMQ")

// explainQuotas replaces the error of a broker that does not know the requests about quotas.
func explainQuotas(err error) error {
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return ErrNoQuotas
	}
	return err
}

// Quotas returns the quotas of a broker of the target.
func Quotas(ctx context.Context, a *admin.Conn, t admin.Target) (quota.Listing, error) {
	listing, err := userrequest.AskAny[quota.Listing](ctx, a, t, protocol.ListQuotas, nil)
	return listing, explainQuotas(err)
}

// ChangeQuota makes a change at one broker if the cluster shares its quotas, otherwise at all brokers of the target. The result has the
// changed quota; it has none if a quota that does not exist was to be deleted.
func ChangeQuota(ctx context.Context, a *admin.Conn, t admin.Target, c quota.Change) (result quota.Listing, err error) {
	if err := c.Check(); err != nil {
		return result, admin.Invalid("%v", err)
	}
	masters, err := a.Readable(ctx, t) // refuses a target that could mean several clusters
	if len(masters) == 0 {
		return result, err
	}
	brokers, err := allBrokers(ctx, a, admin.Target{Cluster: masters[0].Cluster, Broker: t.Broker})
	if err != nil {
		return result, err
	}
	if (c.Kind == quota.Group || c.Kind == quota.Namespace) && !c.Delete {
		// Only a master knows the members of a group and the state of the upgrade, and refuses a quota that would be ignored.
		if i := slices.IndexFunc(brokers, func(b admin.Broker) bool { return slices.Contains(masters, b) }); i > 0 {
			brokers[0], brokers[i] = brokers[i], brokers[0]
		}
	}
	failure := &admin.PartialError{Op: "change the quota of " + c.String()}
	for _, b := range brokers {
		one, err := userrequest.Ask[quota.Listing](ctx, a, b, &remoting.Command{Code: protocol.ChangeQuota}, c)
		switch {
		case err == nil && one.Shared:
			return one, nil
		case err == nil:
			if failure.Done = append(failure.Done, b.String()); len(result.Quotas) == 0 {
				result = one
			}
		case len(failure.Done) == 0 && (userrequest.IsRefusal(err) || protocol.HasCode(err, protocol.ServiceNotAvailable, protocol.IllegalOperation)):
			return result, fmt.Errorf("%s: %w", b, err)
		default:
			failure.Failed, failure.Errs = append(failure.Failed, b.String()), append(failure.Errs, explainQuotas(err))
		}
	}
	if len(failure.Failed) > 0 {
		return result, failure
	}
	return result, admin.Missed(a.Absent(t))
}
