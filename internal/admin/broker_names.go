// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// BrokerNames returns the sorted names of the broker groups of a target, including those none of whose brokers runs.
// A target without a cluster selects all clusters.
func (a *Conn) BrokerNames(ctx context.Context, t Target) ([]string, error) {
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	names := a.Absent(t)
	t.All = true
	running, err := MastersOf(info, t)
	if err != nil && len(names) == 0 {
		return nil, err
	}
	for _, b := range running {
		names = append(names, b.Name)
	}
	slices.Sort(names)
	return names, nil
}

// ChooseBroker returns the broker group that a user means by t.Broker, among the groups with the given names. The name
// may be left out if there is only one group. The error lists the names. It wraps ErrUnknownName for a wrong name, and
// ErrInvalid for a missing one.
func ChooseBroker(t Target, names []string) (string, error) {
	switch {
	case slices.Contains(names, t.Broker):
		return t.Broker, nil
	case t.Broker != "":
		return "", unknownBroker(t, names)
	case len(names) == 0:
		return "", fmt.Errorf("no broker is registered%s", InCluster(t.Cluster))
	case len(names) > 1:
		return "", Invalid("there are several broker groups: name one of %s", strings.Join(names, ", "))
	}
	return names[0], nil
}

func unknownBroker(t Target, names []string) error {
	return UnknownName("no broker%s has the name or address %q: there %s", InCluster(t.Cluster), t.Broker, ListNames("is", "are", names))
}
