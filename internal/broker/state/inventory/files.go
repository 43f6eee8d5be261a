// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inventory

import (
	"slices"

	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
)

// Names of files, relative to the store.
const (
	abortFile     = "abort"
	lockFile      = "lock"
	formatFile    = "formatVersion"
	identityFile  = "brokerIdentity"
	retentionFile = "retention.json"
	replicaFile   = "config/replica.json"
	settingsFile  = "config/broker.properties"
	sharedFile    = "config/broker-shared.properties"
)

// essentialFiles are the files that no other broker can supply, and whose previous version must not be used either.
var essentialFiles = []string{identityFile, replicaFile, formatFile, settingsFile}

// localFiles are the state files that belong to no table of package state. The inventory repairs them, but accepts
// their removal. A running broker must write them only through its Inventory.
var localFiles = slices.Concat(essentialFiles, dataformat.PeerFiles(), []string{
	retentionFile,
	sharedFile,
	"brokerName.json",
	"lost.json",
	"scrub.json",
	"storeId",
	"config/lostLog.json",
	"config/mirror.json",
	"config/tieredStore.json",
})

// rebuiltFiles are not restored if they are missing, because the broker loses nothing without them.
var rebuiltFiles = []string{"config/transactions.json", "config/upgrade.json"}

// editableTables are the files that an operator may edit after a clean stop. They are the JSON files of RocketMQ.
var editableTables = []string{
	"config/topics.json",
	"config/subscriptionGroup.json",
	"config/consumerOffset.json",
	"config/lmqConsumerOffset.json",
	"config/delayOffset.json",
	"config/messageRequestMode.json",
	"config/consumerFilter.json",
}

// Suffixes of the files that the inventory keeps beside a state file.
const (
	// DamagedSuffix marks the damaged content of a file, which is kept for inspection.
	DamagedSuffix = ".damaged"

	uneditedSuffix = ".unedited" // the content before an edit that is used
	editedSuffix   = ".edited"   // an edit on which the broker group has not decided yet
	rejectedSuffix = ".rejected" // an edit that the other brokers of the group did not have
	backupSuffix   = ".bak"      // the backup that package statefile keeps
)
