// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"fmt"
	"time"

	"github.com/goddard-mq/goddard/internal/store"
)

// Unused returns, by key, why a setting has no effect or another value than it says, given the other settings.
func (c *Config) Unused() map[string]string {
	unused := c.Store.Retention.Capped()
	when := func(is bool, why string, keys ...string) {
		for _, key := range keys {
			if is {
				unused[key] = why
			}
		}
	}
	controller := c.Replication.Controller
	when(controller, "has no effect: the controllers decide it", "brokerRole", "brokerId", "haMasterAddress")
	when(!controller, "has no effect without enableControllerMode=true", "controllerAddr", "allAckInSyncStateSet", "brokerElectionPriority")
	when(!controller && c.Identity.Role == AsyncMaster, "has no effect with brokerRole=ASYNC_MASTER, which does not wait for slaves", "inSyncReplicas", "slaveTimeout")
	when(c.Store.Flush == store.SyncFlush, "has no effect with flushDiskType=SYNC_FLUSH, which is the default",
		"flushIntervalCommitLog", "flushCommitLogLeastPages", "flushCommitLogThoroughInterval")
	when(c.Metrics.Exporter == "LOG", "has no effect: metrics are served below /metrics of --http-listen", "metricsExporterType")
	when(c.Metrics.Exporter != "OTLP_GRPC", "has no effect without metricsExporterType=OTLP_GRPC",
		"metricsGrpcExporterTarget", "metricsGrpcExporterHeader", "metricGrpcExporterIntervalInMills", "metricGrpcExporterTimeOutInMills")
	kept, usual := &c.Store.Retention, holdingStore().Retention
	hasDeadline := kept.UnreadReserved != usual.UnreadReserved && kept.UnreadReserved > kept.Reserved
	when(hasDeadline && kept.Reserved != usual.Reserved, "has no effect: unread messages expire after fileReservedTime, which is set",
		"unreadReservedTime")
	period := c.Names.UsedPeriod()
	when(period != c.Names.Period, fmt.Sprintf("is out of range: %d is used, as in RocketMQ", period/time.Millisecond), "registerNameServerPeriod")
	return unused
}
