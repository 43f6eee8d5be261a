// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package ops

import (
	"reflect"

	"github.com/goddard-mq/goddard/internal/console/api"
)

// descriptionOf returns the description of the field f of the struct type t for the API documentation.
func descriptionOf(t reflect.Type, f reflect.StructField) string {
	owner := t
	if len(f.Index) > 1 { // The field belongs to an embedded struct.
		owner = t.FieldByIndex(f.Index[:len(f.Index)-1]).Type
	}
	if text, found := importedFields[owner.String()][api.NameOf(f)]; found {
		return text
	}
	return f.Tag.Get("doc")
}

// importedFields holds the descriptions of the API's fields that other packages declare, by Go type and then by JSON
// name. A description here takes precedence over the field's doc tag.
var importedFields = map[string]map[string]string{
	"audit.Entry": {
		"time":    "time at which the entry was recorded",
		"user":    "name of the user who made the request",
		"address": "network address of the client",
		"action":  "what the user did or tried to do",
		"object": "name of the topic, group or other object of the action; absent if the action has no " +
			"object",
		"details": "parameters of the request, without passwords and message bodies; absent if there are " +
			"none",
		"error": "why the action failed; absent if it succeeded",
		"via":   "entry point through which the request arrived: console, remoting, grpc, kafka, tls or server",
		"refused": "true if access control or TLS refused the request, or would have refused it outside " +
			"log-only mode",
	},
	"audit.Filter": {
		"q":       "return only entries that contain this text, ignoring case",
		"since":   "return only entries recorded at or after this time",
		"until":   "return only entries recorded before this time",
		"user":    "return only entries of the user with this name",
		"via":     "return only entries of requests that arrived through this entry point",
		"refused": "true returns only entries of requests that were refused or failed; default: false",
	},
	"clusteradmin.BackupArchive": {
		"url":         "location of the archive, from the setting backupURL",
		"intervalMs":  "time between two scheduled backups, in milliseconds",
		"keep":        "number of backups that are kept; 0 means all",
		"lastSuccess": "time of the last successful backup; absent if there is none",
		"late": "true if the last success is older than two intervals plus a minute, or if there is no " +
			"success yet and an attempt has failed",
		"backups": "the newest backups in the archive, at most 50",
		"servers": "servers that are configured to back up to this archive",
	},
	"clusteradmin.BackupServer": {
		"address":  "address of the server",
		"running":  "true if the server is making a backup now",
		"error":    "why the server's last backup attempt failed; absent if the server reports no failure",
		"failedAt": "time of that failed attempt; absent if the server reports no failure",
	},
	"clusteradmin.MirrorCopy": {
		"server": "address of the mirror server that holds this copy",
	},
	"clusteradmin.MirrorFault": {
		"server": "address of the mirror server",
		"reason": "why the server does not respond, or does not copy new broker groups, users or settings",
	},
	"clusteradmin.MirrorReport": {
		"source": "addresses of the name servers of the source cluster",
		"copies": "state of each broker group's copy at each mirror server, sorted by broker group and " +
			"server",
		"faults": "problems of the mirror servers; empty if there are none",
	},
	"diagnosis.Server": {
		"address": "address of the server",
		"version": "version of the server; absent if unknown",
		"error":   "why the server did not answer; absent if it answered",
	},
	"diagnosis.Timeline": {
		"events":  "matching events, the newest first",
		"more":    "true if there are older events",
		"servers": "servers that were asked for their events",
	},
	"events.Event": {
		"time":   "time of the event",
		"server": "server that recorded the event",
		"kind":   "kind of the event, such as election",
		"level":  "severity of the event",
		"text":   "description of the event for people",
		"fields": "details of the event, by name; absent if there are none",
	},
	"events.Filter": {
		"q":     "return only events whose text, fields or server contain this text, ignoring case",
		"kind":  "return only events of this kind, such as election",
		"since": "return only events that happened at or after this time",
		"until": "return only events that happened before this time",
	},
	"protocol.BackupSummary": {
		"id":         "id of the backup",
		"began":      "time at which the backup began",
		"bytes":      "size of the backup, in bytes",
		"complete":   "false if the backup lacks messages that were damaged in the cluster",
		"secretKeys": "how the backup holds the secret keys of users: none, encrypted or left out",
	},
	"protocol.Lack": {
		"kind": "what the copy lacks: tables, disk, tiered, queues or settings",
		"text": "why the copy cannot replace its master without a loss",
	},
	"protocol.MirrorGroup": {
		"name":       "name of the broker group",
		"cluster":    "name of the broker group's cluster",
		"addr":       "address of the mirror's broker",
		"state":      "state of the copy, such as connecting, copying, following, stopped or promoted",
		"reason":     "why the copy is in this state; absent if there is nothing to explain",
		"sourceAddr": "address of the source master that the mirror reads, or last read; absent if unknown",
		"sourceKind": "whether the source is Goddard or a kind of Java broker; absent if unknown",
		"logEnd":     "end of the mirror's commit log, in bytes",
		"sourceEnd":  "end of the source's commit log when the source last answered, in bytes",
		"lagBytes":   "number of bytes of the commit log and of tiered objects that are not copied yet",
		"lagMillis":  "how far the copy is behind, in milliseconds; it grows while the source does not answer",
		"completeUntil": "time up to which the mirror has all messages of the source, in Unix milliseconds; 0 if " +
			"unknown",
		"hasTables": "true once topics, groups and offsets are copied and the copied log has caught up with " +
			"them",
		"forwarding": "true while the mirror serves clients and forwards their writes to the source",
		"forced":     "true if the promotion of the copy was forced",
		"leads":      "true if this broker is the master of the promoted group",
		"lacks": "what a promotion would lose besides the lag, from a check that can be a minute old; " +
			"absent if nothing was found",
		"conflict": "explanation and remedy; present only if the group is promoted and the source also " +
			"stores messages of the group",
	},
	"protocol.TopicSize": {
		"localBytes":  "estimated size on the brokers' disks, in bytes",
		"tieredBytes": "size in the tiered store, in bytes",
		"timedBytes": "part of localBytes that timed and delayed messages use in system topics, also after " +
			"delivery; absent if 0",
		"compactedMessages": "number of messages that compaction keeps outside the commit log; absent if 0",
		"compactedBytes":    "part of localBytes that compaction keeps outside the commit log; absent if 0",
		"removedMessages":   "number of offsets in the queues that no longer have a message; absent if 0",
	},
	"quota.Quota": {
		"messages": "maximum number of messages sent per second or, for a consumer group, delivered per " +
			"second; absent if unlimited",
		"bytes": "maximum number of bytes sent per second, counting bodies and properties; absent if " +
			"unlimited",
		"readBytes":   "maximum number of bytes delivered per second; absent if unlimited",
		"connections": "maximum number of connections of a user; absent if unlimited",
	},
	"quota.Subject": {
		"kind": "what the quota is for: user, topic, group or namespace",
		"name": "name of the subject; * means the default quota, for each user or topic that has no " +
			"quota of its own",
	},
	"usage.Holder": {
		"kind":    "kind of the connection, such as classic, grpc or http",
		"address": "network address of the client",
		"user":    "name of the connection's user; absent if unknown",
		"bytes":   "memory that the connection holds, in bytes",
	},
	"usage.Report": {
		"limit":    "memory limit of the server, in bytes",
		"capacity": "memory that is available for requests and responses in progress, in bytes",
		"used":     "part of capacity that is in use, in bytes",
		"waiting":  "number of requests that are waiting for memory",
		"closed":   "number of stalled connections that the server has closed since it started",
		"holders":  "the 20 connections that hold the most memory, the largest first",
	},
}
