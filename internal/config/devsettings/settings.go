// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package devsettings

import (
	"fmt"

	"github.com/goddard-mq/goddard/internal/config"
)

// Broker lists the settings of the broker.
var Broker = []config.KV{
	// The data is disposable, and there is little of it.
	{Key: "flushDiskType", Value: "ASYNC_FLUSH"},
	{Key: "mappedFileSizeCommitLog", Value: "16777216"},
	{Key: "mappedFileSizeConsumeQueue", Value: "600000"},
	{Key: "mappedFileSizeTimerLog", Value: "1048576"},
	{Key: "maxHashSlotNum", Value: "50000"},
	{Key: "maxIndexNum", Value: "200000"},
	{Key: "preallocateBytes", Value: "1048576"},

	// A test should not wait. Without a limit on transaction checks, their pauses would grow.
	{Key: "quickRetries", Value: "true"},
	{Key: "transactionTimeOut", Value: "1000"},
	{Key: "transactionCheckInterval", Value: "100"},
	{Key: "transactionCheckMax", Value: "2147483647"},

	// A busy machine should not make a test fail.
	{Key: "brokerFastFailureEnable", Value: "false"},
	{Key: "osPageCacheBusyTimeOutMills", Value: "60000"},

	// Traces and lite topics are off by default.
	{Key: "traceTopicEnable", Value: "true"},
	{Key: "enableLmq", Value: "true"},
	{Key: "enableMultiDispatch", Value: "true"},
}

// Process lists the settings for the other parts of a server.
var Process = []config.KV{
	{Key: "minInvisibleTimeMillsForRecv", Value: "100"}, // The retry of a simple consumer waits for the invisible time.
	{Key: "drainTimeSeconds", Value: "0"},
}

// Apply stores the values of Broker in the broker's Config that ptr points to.
func Apply(ptr any) error {
	for _, kv := range Broker {
		if _, err := config.Set(ptr, kv.Key, kv.Value); err != nil {
			return fmt.Errorf("apply the settings for development: %w", err)
		}
	}
	return nil
}
