// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package conformance

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// The cut-over takes much longer than the two checks of the source, none of which reaches a producer.
func TestMirrorMoveKeepsOpenTransactions(t *testing.T) {
	rig.Long(t)
	settings := mirroredSettings("transactionCheckInterval=1000", "transactionTimeOut=500", "transactionCheckMax=2")
	m := mirrorMove{source: rig.StartJavaMaster(t, "4", 0, settings...), brokers: 1}
	m.createTopics(t)
	java, mirror := m.master(t), rig.StartMirror(t, m.source.NameServer)
	m.awaitCopy(t, mirror)
	var open []rig.Header
	mirror.Promote(t, func(output string) {
		for strings.Contains(output, "for clients to notice") && len(open) < 5 {
			properties := fmt.Sprintf("UNIQ_KEY\x01open-%d\x02TRAN_MSG\x01true\x02PGROUP\x01%s\x02", len(open), pendingGroup)
			open = append(open, call(t, java, int(protocol.SendMessageV2), sendFields(pendingTopic, message.TransactionPrepared, properties), "open"))
		}
	}, "--settle", "12s")
	goddard := serverAt{nameServer: mirror.NameServer, broker: mirror.Broker}
	for _, sent := range open {
		commit(t, goddard, sent)
	}
	within(t, "all transactions are delivered", func() bool { return len(storedMessages(t, goddard, pendingTopic)) == 5 })
}
