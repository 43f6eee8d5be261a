// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerconfig

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
)

func TestValidate(t *testing.T) {
	t.Parallel()
	tests := []struct {
		key, value string
		fault      string // part of it; "": none
	}{
		{"brokerName", "broker-a.example.org", ""},
		{"brokerName", "", "brokerName"},
		{"brokerName", "broker a", "brokerName"},
		{"brokerClusterName", "my cluster", "brokerClusterName"},
		{"brokerIP1", "10.0.0.1", ""},
		{"brokerIP1", "2001:db8::1", ""},
		{"brokerIP1", "mq-1.example.com", ""},
		{"brokerIP1", "10.0.0.256", "brokerIP1"},
		{"brokerIP1", "10.0.0.1:10911", "brokerIP1"},
		{"brokerIP1", "mq.example.com:10911", "brokerIP1"},
		{"namesrvAddr", "a:9876;b:9876", ""},
		{"namesrvAddr", "a;::1;10.0.0.1:1", ""},
		{"namesrvAddr", "a:9876,b:9876", ""},
		{"namesrvAddr", "http://a:9876", ""},
		{"namesrvAddr", "a:9876:b", "namesrvAddr"},
		{"namesrvAddr", "http://a:9876/list", "namesrvAddr"},
		{"namesrvAddr", "a:0", "namesrvAddr"},
		{"controllerAddr", "a", "controllerAddr"},
		{"haMasterAddress", "a", "haMasterAddress"},
		{"namesrvAddr", ":9876", "namesrvAddr"},
		{"messageDelayLevel", "1s 5s", ""},
		{"messageDelayLevel", "1s  5s", "messageDelayLevel"},
		{"messageDelayLevel", "soon", "messageDelayLevel"},
		{"proxyProtocolTrustedAddresses", "10.0.0.7;10.1.0.0/16", ""},
		{"proxyProtocolTrustedAddresses", "balancer", "proxyProtocolTrustedAddresses"},
	}
	for _, tt := range tests {
		t.Run(tt.key+"="+tt.value, func(t *testing.T) {
			c := DefaultConfig()
			if known, err := config.Set(&c, tt.key, tt.value); !known || err != nil {
				t.Fatalf("known %t, %v", known, err)
			}
			err := c.Validate()
			if (err != nil) != (tt.fault != "") || err != nil && !strings.Contains(err.Error(), tt.fault) {
				t.Errorf("fault %v, want one with %q", err, tt.fault)
			}
		})
	}
}

func TestValidateReportsAllFaults(t *testing.T) {
	t.Parallel()
	c := DefaultConfig()
	c.Identity.Name, c.Identity.IP, c.Send.DelayLevels, c.Store.Root = "", "1", "y", ""
	err := c.Validate()
	for _, key := range []string{"brokerName", "brokerIP1", "messageDelayLevel", "storePathRootDir"} {
		if err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%v does not name %s", err, key)
		}
	}
}

// The defaults are RocketMQ's.
func TestDefaults(t *testing.T) {
	t.Parallel()
	c := DefaultConfig()
	for key, want := range map[string]string{
		"brokerClusterName": "DefaultCluster", "brokerId": "0", "listenPort": "10911", "brokerPermission": "6", "regionId": "DefaultRegion",
		"registerNameServerPeriod": "30000", "registerBrokerTimeoutMills": "24000", "forceRegister": "true",
		"autoCreateTopicEnable": "true", "defaultTopicQueueNums": "8", "autoCreateSubscriptionGroup": "true",
		"sendThreadPoolQueueCapacity": "10000", "pullThreadPoolQueueCapacity": "100000", "waitTimeMillsInSendQueue": "200",
		"waitTimeMillsInPullQueue": "5000", "longPollingEnable": "true", "shortPollingTimeMills": "1000",
		"storeReplyMessageEnable": "true", "rejectTransactionMessage": "false", "enablePropertyFilter": "true",
		"messageDelayLevel": "1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h", "flushDelayOffsetInterval": "10000",
		"enableBroadcastOffsetStore": "true", "broadcastOffsetExpireSecond": "120", "broadcastOffsetExpireMaxSecond": "300",
		"enableScheduleMessageStats": "true", "enableDetailStat": "true", "osPageCacheBusyTimeOutMills": "1000", "defaultQueryMaxNum": "32", "channelExpiredTimeout": "120000",
		"rocketmq.broker.rebalance.lockMaxLiveTime": "60000",
	} {
		if got, _ := config.Get(&c, key); got != want {
			t.Errorf("%s=%s, want %s", key, got, want)
		}
	}
	if err := c.Validate(); err != nil {
		t.Error(err)
	}
}
