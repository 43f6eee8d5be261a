// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package findings

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestDivergedSlaveIsAnError(t *testing.T) {
	t.Parallel()
	slave := clusteradmin.NodeInfo{Table: map[string]string{protocol.DivergedKey: "it has other messages"}}
	slave.Name, slave.Addr, slave.ID = "broker-a", "mq2:10911", 1
	list := Of(Judge(&Facts{Nodes: []clusteradmin.NodeInfo{slave}}), ReplicaBehind)
	if len(list) != 1 || list[0].Severity != Error || list[0].grace != 0 || !strings.Contains(list[0].Cause, "other messages") {
		t.Errorf("findings: %+v", list)
	}
}
