// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestTargets(t *testing.T) {
	t.Parallel()
	broker := func(cluster, name string, ids ...int64) *protocol.BrokerData {
		b := &protocol.BrokerData{Cluster: cluster, BrokerName: name, BrokerAddrs: map[int64]string{}}
		for _, id := range ids {
			b.BrokerAddrs[id] = name + ":10911"
		}
		return b
	}
	one := &protocol.ClusterInfo{
		BrokerAddrTable:  map[string]*protocol.BrokerData{"b": broker("C", "b", 0, 1), "a": broker("C", "a", 0), "s": broker("C", "s", 1)},
		ClusterAddrTable: map[string][]string{"C": {"a", "b", "s"}},
	}
	two := &protocol.ClusterInfo{
		BrokerAddrTable:  map[string]*protocol.BrokerData{"a": broker("C", "a", 0), "d": broker("D", "d", 0)},
		ClusterAddrTable: map[string][]string{"C": {"a"}, "D": {"d"}},
	}
	for _, test := range []struct {
		situation string
		info      *protocol.ClusterInfo
		target    admin.Target
		want      []string
		err       string
	}{
		{"the only cluster; also a broker without a master", one, admin.Target{}, []string{"a", "b", "s"}, ""},
		{"a cluster by name", two, admin.Target{Cluster: "D"}, []string{"d"}, ""},
		{"a broker by name", one, admin.Target{Broker: "b"}, []string{"b"}, ""},
		{"a broker by address", one, admin.Target{Broker: "a:10911"}, []string{"a"}, ""},
		{"a broker by name, whatever its cluster", two, admin.Target{Broker: "d"}, []string{"d"}, ""},
		{"several clusters", two, admin.Target{}, nil, "there are several clusters: choose one of C, D"},
		{"a cluster that is not there", two, admin.Target{Cluster: "E"}, nil, `no cluster is called "E": there are C, D`},
		{"a broker that is not there", one, admin.Target{Broker: "z"}, nil, `no broker has the name or address "z": there are a, b, s`},
		{"a broker of another cluster", two, admin.Target{Cluster: "C", Broker: "d"}, nil, `no broker in cluster C has the name or address "d": there is a`},
		{"nothing is registered", &protocol.ClusterInfo{}, admin.Target{}, nil, ""},
	} {
		t.Run(test.situation, func(t *testing.T) {
			got, err := admin.MastersOf(test.info, test.target)
			if test.err == "" && err != nil || test.err != "" && (err == nil || err.Error() != test.err) {
				t.Errorf("error %v, want %q", err, test.err)
			}
			var names []string
			for _, b := range got {
				names = append(names, b.Name)
			}
			if diff := cmp.Diff(test.want, names); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
