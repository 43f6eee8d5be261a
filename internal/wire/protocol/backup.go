// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

// Requests of 'goddard backup create' to a master. Only Goddard has them. None of them names a place to which the broker writes.
const (
	BeginBackup int32 = 900400
	ReadBackup  int32 = 900401
)

// BeginBackupHeader is the header of BEGIN_BACKUP (900400).
type BeginBackupHeader struct {
	// Segments is true if the caller copies BackupContents.Segments. A broker with segments refuses other callers.
	Segments bool `header:"segments,omitempty"`
}

// BackupSnapshot is the body of the response to BEGIN_BACKUP (900400). The broker has taken a snapshot of its state files. Together with
// the log from LogBegin to LogEnd, which is committed, these files are a store.
type BackupSnapshot struct {
	ID         string            `json:"id"` // for READ_BACKUP
	Version    string            `json:"version"`
	Format     int               `json:"format"` // of the data directory
	LogBegin   int64             `json:"logBegin"`
	LogEnd     int64             `json:"logEnd"`
	FileBytes  int64             `json:"fileBytes"`         // of each file of the log
	StateBytes int64             `json:"stateBytes"`        // of the part BackupState
	Settings   map[string]string `json:"settings"`          // those in BackupSettings
	Changed    map[string]string `json:"changed,omitempty"` // settings that requests have changed, unless the metadata has them
	Origin     BackupOrigin      `json:"origin,omitzero"`
	// AccessControl reports whether the broker enforces access control.
	AccessControl *bool `json:"accessControl,omitempty"`
}

// BackupOrigin has the ids that tell clusters of the same name apart. A restored cluster has new ids. Old backups have none.
type BackupOrigin struct {
	Cluster string `json:"cluster,omitempty"` // "": the broker has no shared metadata
	Store   string `json:"store,omitempty"`
	// Unconfirmed is true if the broker has changed its address, so that it may run on a snapshot of the store with these ids.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// BackupStoreIDFile is the file in the directory of a store that has BackupOrigin.Store. Backups leave it out.
const BackupStoreIDFile = "storeId"

// BackupNameServer is the request of 'goddard backup create' to a name server. The body of the response is NameServerState.
const BackupNameServer int32 = 900600

// NameServerState is what requests have changed at a name server.
type NameServerState struct {
	Settings map[string]string `json:"settings,omitempty"`
	// Shared is set if the metadata has the key-value settings. KeyValues has those that it lacks, by namespace and key.
	Shared    bool                         `json:"shared,omitempty"`
	KeyValues map[string]map[string]string `json:"keyValues,omitempty"`
}

// BackupSettings are the keys of the settings with which the files of a store must be used, and of those that keep its messages.
var BackupSettings = []string{
	"mappedFileSizeCommitLog", "mappedFileSizeConsumeQueue", "mapperFileSizeBatchConsumeQueue", "maxHashSlotNum", "maxIndexNum",
	"enableLmq", "enableMultiDispatch", "messageDelayLevel", "timerPrecisionMs", "timerWheelEnable", "fileReservedTime",
}

// Parts of a snapshot.
const (
	BackupState     = "state"     // a tar file: BackupContentsFile, and files by their paths in the store
	BackupLog       = "log"       // whole records. Blanks and damaged records are left out
	BackupObject    = "object"    // an object in BackupContents
	BackupSegment   = "segment"   // the file of a segment in BackupContents
	BackupMetadata  = "metadata"  // the metadata of the cluster without secrets, as a JSON array of entries
	BackupSecrets   = "secrets"   // likewise, the entries with secrets
	BackupPasswords = "passwords" // like BackupSecrets, without the secret keys of users and the CA
	BackupIDs       = "ids"       // BackupOrigin as JSON. It needs no snapshot, and slaves have it, too
)

// ReadBackupHeader is the header of READ_BACKUP (900401). The body of the response is the part from Offset on, up to End. It may be shorter.
// After SERVICE_NOT_AVAILABLE the snapshot cannot be used any more. NO_MESSAGE means that an object is damaged.
type ReadBackupHeader struct {
	Snapshot string `header:"snapshot"`
	Part     string `header:"part"`
	Name     string `header:"name,omitempty"` // of the object
	Offset   int64  `header:"offset"`
	End      int64  `header:"end"` // in the log, a record that begins before End is complete
}

// ReadBackupResponse is the header of the response to READ_BACKUP.
type ReadBackupResponse struct {
	Next int64 `header:"next"` // where to continue
}

// Files in the part BackupState.
const (
	BackupContentsFile = "contents.json"
	// BackupCatalogFile is the catalog of tiered topics. A restore sets its field "place" to the directory with the copies of the objects.
	BackupCatalogFile = "config/tiered.json"
)

// BackupContents is what the log and the state files of a snapshot do not tell a restore.
type BackupContents struct {
	Topics  []BackupTopic    `json:"topics"`  // those with queues
	Objects []BackupArchived `json:"objects"` // with messages of tiered topics
	// Segments has the files with wanted messages that have outlived the log, the oldest first. The name of each is a hash.
	Segments []BackupArchived `json:"segments,omitempty"`
	// Format is the data format that the segments need, if it can be above that of the records. Otherwise it is 0.
	Format int `json:"format,omitempty"`
	// Lost describes the messages that the broker lacks.
	Lost []string `json:"lost,omitempty"`
}

// BackupTopic is a topic in BackupContents.
type BackupTopic struct {
	Name   string        `json:"name"`
	Since  int64         `json:"since"` // physical offset; records before it belong to a deleted topic
	Batch  bool          `json:"batch"` // it has batch queues
	Queues []BackupQueue `json:"queues"`
}

// BackupQueue is a queue whose first messages are not in the log any more.
type BackupQueue struct {
	ID    int32 `json:"id"`
	First int64 `json:"first"` // queue offset of the first message in the log, or of the next one
}

// BackupArchived is an object in the tiered store of a broker group, or a segment.
type BackupArchived struct {
	Name string `json:"name"` // in the directory of the group
	Size int64  `json:"size"`
}
