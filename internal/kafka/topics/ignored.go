// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topics

import (
	"slices"
	"strconv"
	"strings"
)

// ignored has the settings that are accepted without an effect. They tune Kafka's files or replicas, or would only
// remove or refuse messages sooner. The list must be complete: if MirrorMaker cannot create a topic, its producer does so
// with the default retention.
var ignored = map[string]valueForm{
	"compression.gzip.level":                  wholeNumber,
	"compression.lz4.level":                   wholeNumber,
	"compression.type":                        oneOf("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"),
	"compression.zstd.level":                  wholeNumber,
	"errors.deadletterqueue.group.enable":     boolean,
	"file.delete.delay.ms":                    wholeNumber,
	"flush.messages":                          wholeNumber,
	"flush.ms":                                wholeNumber,
	"follower.replication.throttled.replicas": anyText,
	"index.interval.bytes":                    wholeNumber,
	"leader.replication.throttled.replicas":   anyText,
	"local.retention.bytes":                   wholeNumber,
	"local.retention.ms":                      wholeNumber,
	"max.compaction.lag.ms":                   wholeNumber,
	"max.decompressed.message.bytes":          wholeNumber,
	"max.message.bytes":                       wholeNumber,
	"message.downconversion.enable":           boolean,
	"message.format.version":                  anyText,
	"message.timestamp.after.max.ms":          wholeNumber,
	"message.timestamp.before.max.ms":         wholeNumber,
	"message.timestamp.difference.max.ms":     wholeNumber,
	"min.cleanable.dirty.ratio":               ratio,
	"min.insync.replicas":                     count,
	"preallocate":                             boolean,
	"remote.copy.lag.bytes":                   wholeNumber,
	"remote.copy.lag.ms":                      wholeNumber,
	"remote.log.copy.disable":                 boolean,
	"remote.log.delete.on.disable":            boolean,
	"remote.storage.enable":                   boolean,
	"retention.bytes":                         wholeNumber,
	"segment.bytes":                           wholeNumber,
	"segment.index.bytes":                     wholeNumber,
	"segment.jitter.ms":                       wholeNumber,
	"segment.ms":                              wholeNumber,
	"unclean.leader.election.enable":          boolean,
}

// valueForm describes the valid values of a setting.
type valueForm struct {
	want    string // names the values in an error
	accepts func(value string) bool
}

var (
	anyText = valueForm{accepts: func(string) bool { return true }}
	boolean = oneOf("true", "false")

	wholeNumber = valueForm{"a whole number", func(value string) bool {
		_, err := strconv.ParseInt(value, 10, 64)
		return err == nil
	}}
	count = valueForm{"a whole number from 1", func(value string) bool {
		n, err := strconv.ParseInt(value, 10, 32)
		return err == nil && n >= 1
	}}
	ratio = valueForm{"a number from 0 to 1", func(value string) bool {
		x, err := strconv.ParseFloat(value, 64)
		return err == nil && x >= 0 && x <= 1
	}}
)

// oneOf returns the form of a setting with fixed values, in which case does not matter.
func oneOf(values ...string) valueForm {
	accepts := func(value string) bool { return slices.Contains(values, strings.ToLower(value)) }
	return valueForm{"one of " + strings.Join(values, ", "), accepts}
}
