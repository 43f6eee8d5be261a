// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package accessadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/userrequest"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ErrNoNamespaceLimits is wrapped by the error of a broker that does not know the limits of namespaces.
var ErrNoNamespaceLimits = errors.New("the broker has no limits for namespaces: it is a Java broker")

func askNamespaces(
	ctx context.Context, a *admin.Conn, b admin.Broker, req *remoting.Command,
) (protocol.NamespaceList, error) {
	list, err := userrequest.Ask[protocol.NamespaceList](ctx, a, b, req, nil)
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		err = ErrNoNamespaceLimits
	}
	return list, err
}

// Namespaces describes one namespace, or for "" all of them. Brokers without shared metadata count separately, so the
// result then has the highest usage at any of them.
func Namespaces(ctx context.Context, a *admin.Conn, t admin.Target, only string) ([]protocol.NamespaceUsage, error) {
	brokers, failures := a.Readable(ctx, t)
	var all []protocol.NamespaceUsage
	for _, b := range brokers {
		h := header.Of(&protocol.ListNamespacesHeader{Namespace: only})
		list, err := askNamespaces(ctx, a, b, &remoting.Command{Code: protocol.ListNamespaces, Header: h})
		switch {
		case userrequest.IsRefusal(err):
			return nil, err
		case err != nil:
			failures = errors.Join(failures, fmt.Errorf("%s: %w", b, err))
		case list.Shared:
			return list.Namespaces, nil
		}
		all = mergeUsage(all, list.Namespaces)
	}
	return all, failures
}

// mergeUsage adds the namespaces of one broker to a sorted list.
func mergeUsage(all, more []protocol.NamespaceUsage) []protocol.NamespaceUsage {
	byName := func(a, b protocol.NamespaceUsage) int { return cmp.Compare(a.Name, b.Name) }
	for _, n := range more {
		i, found := slices.BinarySearchFunc(all, n, byName)
		if !found {
			all = slices.Insert(all, i, n)
		}
		used := &all[i].Used
		used.Topics = max(used.Topics, n.Used.Topics)
		used.Queues = max(used.Queues, n.Used.Queues)
		used.RetentionHours = max(used.RetentionHours, n.Used.RetentionHours)
	}
	return all
}

// LimitNamespace changes limits at one master if the cluster shares its metadata, and otherwise at all brokers of the
// target. The result describes the namespace after the change.
func LimitNamespace(
	ctx context.Context, a *admin.Conn, t admin.Target, change protocol.LimitNamespaceHeader,
) (result []protocol.NamespaceUsage, err error) {
	masters, err := a.Readable(ctx, t)
	if len(masters) == 0 {
		return nil, err
	}
	slaves, err := allBrokers(ctx, a, admin.Target{Cluster: masters[0].Cluster, Broker: t.Broker})
	if err != nil {
		return nil, err
	}
	slaves = slices.DeleteFunc(slaves, func(b admin.Broker) bool { return slices.Contains(masters, b) })
	failure := &admin.PartialError{Op: "change the limits of namespace " + change.Namespace}
	for i, b := range slices.Concat(masters, slaves) {
		if i == len(masters) && len(failure.Failed) > 0 {
			break // Only masters check that the upgrade is finished.
		}
		req := &remoting.Command{Code: protocol.LimitNamespace, Header: header.Of(&change)}
		list, err := askNamespaces(ctx, a, b, req)
		switch {
		case err == nil && ignoresStoredBytes(&change, list):
			return nil, fmt.Errorf("%s has an older version, which cannot limit the stored bytes: finish the upgrade", b)
		case err == nil && list.Shared:
			return list.Namespaces, nil
		case err == nil:
			failure.Done = append(failure.Done, b.String())
			result = mergeUsage(result, list.Namespaces)
		case len(failure.Done) == 0 && (userrequest.IsRefusal(err) || admin.IsCode(err, protocol.ServiceNotAvailable)):
			return nil, fmt.Errorf("%s: %w", b, err)
		default:
			failure.Failed = append(failure.Failed, b.String())
			failure.Errs = append(failure.Errs, err)
		}
	}
	if len(failure.Failed) > 0 {
		return nil, failure
	}
	return result, admin.Missed(a.Absent(t))
}

// ignoresStoredBytes reports whether the answer to a change lacks the limit on stored bytes that the change has set.
func ignoresStoredBytes(change *protocol.LimitNamespaceHeader, answer protocol.NamespaceList) bool {
	unlimited := func(n protocol.NamespaceUsage) bool { return n.Limits.StoredBytes == 0 }
	return change.StoredBytes != nil && *change.StoredBytes > 0 && slices.ContainsFunc(answer.Namespaces, unlimited)
}

// AboveLimits reports whether a namespace uses more than its limits allow, as it can after they were lowered.
func AboveLimits(n protocol.NamespaceUsage) bool {
	above := func(used, limit int64) bool { return limit > 0 && used > limit }
	return above(n.Used.Topics, n.Limits.Topics) || above(n.Used.Queues, n.Limits.Queues) ||
		above(n.Used.RetentionHours, n.Limits.RetentionHours)
}
