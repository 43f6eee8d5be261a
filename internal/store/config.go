// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

import (
	"errors"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/config/fault"
	"github.com/goddard-mq/goddard/internal/store/commitlog"
	"github.com/goddard-mq/goddard/internal/store/retention"
	"github.com/goddard-mq/goddard/internal/wire/message"
)

// FlushDiskType determines when an append is acknowledged.
type FlushDiskType string

// Flush types.
const (
	SyncFlush  FlushDiskType = "SYNC_FLUSH"  // after fdatasync, grouped (the default)
	AsyncFlush FlushDiskType = "ASYNC_FLUSH" // after the write into the page cache
)

// Config is the configuration of the store. Keys, meanings and defaults are those of RocketMQ's MessageStoreConfig,
// except for the default of flushDiskType.
type Config struct {
	Files     FilesConfig
	Flushing  FlushingConfig
	Limits    LimitsConfig
	Retention RetentionConfig
	Index     IndexConfig
	Recovery  RecoveryConfig
	LMQ       LMQConfig
	Ext       ExtConfig

	Root            string        `rmq:"storePathRootDir,restart,fixed"`
	CommitLogDir    string        `rmq:"storePathCommitLog,restart,fixed"`          // "": Root/commitlog. Several directories, separated by commas, are used in turns
	OldLogDirs      string        `rmq:"readOnlyCommitLogStorePaths,restart,fixed"` // directories, separated by commas, with log files, in which no new files are created
	LogFileBytes    int64         `rmq:"mappedFileSizeCommitLog,min=4096,restart,fixed"`
	QueueIndex      string        `rmq:"queueIndex,oneof=files|packed,restart"`                // Goddard's own key
	QueueFileBytes  int64         `rmq:"mappedFileSizeConsumeQueue,min=20,restart,fixed"`      // rounded up to a multiple of 20
	BatchFileBytes  int64         `rmq:"mapperFileSizeBatchConsumeQueue,min=46,restart,fixed"` // rounded up to a multiple of 46
	Flush           FlushDiskType `rmq:"flushDiskType,oneof=SYNC_FLUSH|ASYNC_FLUSH,restart"`
	MaxMessageBytes int32         `rmq:"maxMessageSize,min=1"` // of a body

	// CompressAfter is the age of its newest message at which a full log file is compressed. A negative value means never,
	// and unpacks the files. The key is Goddard's own.
	CompressAfter time.Duration `rmq:"compressLogAfter,s,min=-1"`
}

// FilesConfig limits memory and open files. The keys are Goddard's own.
type FilesConfig struct {
	TailBytes       int64 `rmq:"tailCacheBytes,min=0,restart"`         // of the end of the log that are kept in memory for readers
	SlaveCacheBytes int64 `rmq:"slavePageCacheBytes,min=0,restart"`    // of the end of the log that a slave leaves in the page cache; 0: no limit
	PendingBytes    int64 `rmq:"pendingAppendBytes,min=65536,restart"` // of messages that may wait for the disk, or for slaves; above it, sends are refused as busy
	AheadBytes      int64 `rmq:"preallocateBytes,min=4096,restart"`    // of disk space allocated beyond the end of the log
	OpenFiles       int32 `rmq:"maxOpenFiles,min=8,restart"`           // that are kept open while they are not in use
}

// FlushingConfig determines when written data is made durable.
type FlushingConfig struct {
	SyncTimeout     time.Duration `rmq:"syncFlushTimeout,ms,min=1,restart"`             // SYNC_FLUSH: sends that wait longer are answered FLUSH_DISK_TIMEOUT
	Interval        time.Duration `rmq:"flushIntervalCommitLog,ms,min=1,restart"`       // ASYNC_FLUSH: between flushes
	LeastPages      int32         `rmq:"flushCommitLogLeastPages,min=0,restart"`        // ASYNC_FLUSH: no flush for fewer new pages of 4 KiB
	Thorough        time.Duration `rmq:"flushCommitLogThoroughInterval,ms,restart"`     // ASYNC_FLUSH: after this time even fewer pages are flushed
	QueueThorough   time.Duration `rmq:"flushConsumeQueueThoroughInterval,ms,min=1000"` // longest time between checkpoints
	CheckpointBytes int64         `rmq:"checkpointBytes,min=65536"`                     // of new log after which a checkpoint is made. Goddard's own
}

// LimitsConfig limits reads. A message counts as in memory if it is near the end of the log, see MemoryRatio.
type LimitsConfig struct {
	MemoryBytes  int32 `rmq:"maxTransferBytesOnMessageInMemory,min=0"` // of messages in one read, for messages in memory
	MemoryCount  int32 `rmq:"maxTransferCountOnMessageInMemory,min=1"`
	DiskBytes    int32 `rmq:"maxTransferBytesOnMessageInDisk,min=0"` // the same for older messages
	DiskCount    int32 `rmq:"maxTransferCountOnMessageInDisk,min=1"`
	LargeCount   int32 `rmq:"maxTransferCountOnLargePull,min=0,max=1024"`  // replaces the default counts if a client asks for that. Goddard's own
	MemoryRatio  int32 `rmq:"accessMessageInMemoryMaxRatio,min=0,max=100"` // messages in memory are those in the last part of the log, which has this percentage of the machine's memory
	FilterBytes  int32 `rmq:"maxFilterMessageSize,min=0"`                  // of queue entries that one read examines
	TravelFiles  int32 `rmq:"travelCqFileNumWhenGetMessage,min=1"`         // queue files that one read examines while it finds no message
	QueryMatches int32 `rmq:"maxMsgsNumBatch,min=1"`                       // messages returned by a query by key
}

// RetentionConfig defines when log files are removed, and when a full disk stops writing.
type RetentionConfig = retention.Config

// IndexConfig configures the key index.
type IndexConfig struct {
	Enable  bool  `rmq:"messageIndexEnable,restart"`
	Slots   int32 `rmq:"maxHashSlotNum,min=1,restart,fixed"`
	Entries int32 `rmq:"maxIndexNum,min=2,restart,fixed"`
	Tags    bool  `rmq:"tagsIndexEnable,restart"` // index tags, too, as RocketMQ 5.5 always does
}

// RecoveryConfig configures checksums and their verification.
type RecoveryConfig struct {
	CheckCRC   bool `rmq:"checkCRCOnRecover,restart"`        // of bodies
	AppendSeal bool `rmq:"enabledAppendPropCRC"`             // write a checksum of each record as its last property
	CheckSeal  bool `rmq:"forceVerifyPropCRC,restart,fixed"` // treat records without that checksum, or with a wrong one, as damaged
}

// LMQConfig configures light message queues (LMQ): queues of messages that are stored in other topics.
type LMQConfig struct {
	Enable   bool `rmq:"enableLmq,restart,fixed"`           // messages get offsets in the LMQs that their property INNER_MULTI_DISPATCH names
	Dispatch bool `rmq:"enableMultiDispatch,restart,fixed"` // with Enable: messages can be read from LMQs
}

// ExtConfig configures ConsumeQueueExt: files beside the queues with the store time of each message, and bits for the
// groups whose filters match it. Existing files are read even if Enable is false.
type ExtConfig struct {
	Enable    bool  `rmq:"enableConsumeQueueExt,restart"`
	FileBytes int64 `rmq:"mappedFileSizeConsumeQueueExt,min=64,restart,fixed"`
}

// DefaultConfig returns RocketMQ's default configuration, but with SYNC_FLUSH.
func DefaultConfig() Config {
	return Config{
		Root:            "store",
		LogFileBytes:    1 << 30,
		QueueIndex:      QueueFiles,
		QueueFileBytes:  300_000 * 20,
		BatchFileBytes:  300_000 * 46,
		Flush:           SyncFlush,
		MaxMessageBytes: 4 << 20,
		CompressAfter:   10 * time.Minute,
		Files:           FilesConfig{TailBytes: 32 << 20, SlaveCacheBytes: 256 << 20, PendingBytes: 16 << 20, AheadBytes: 32 << 20, OpenFiles: 512},
		Flushing: FlushingConfig{
			SyncTimeout: 5 * time.Second, Interval: 500 * time.Millisecond, LeastPages: 4, Thorough: 10 * time.Second,
			QueueThorough: time.Minute, CheckpointBytes: 256 << 20,
		},
		Limits: LimitsConfig{
			MemoryBytes: 256 << 10, MemoryCount: defaultMemoryCount, DiskBytes: 64 << 10, DiskCount: defaultDiskCount, LargeCount: MaxLargeCount, MemoryRatio: 40,
			FilterBytes: 16000, TravelFiles: 1, QueryMatches: 64,
		},
		Retention: RetentionConfig{
			DeleteWhen: "04", Reserved: 72 * time.Hour, BatchMax: 10, LogPause: 100 * time.Millisecond, QueuePause: 100 * time.Millisecond,
			Interval: 10 * time.Second, MaxUsedPercent: 75, CleanPercent: 85, WarningPercent: 90, CleanForcibly: true,
		},
		Index:    IndexConfig{Enable: true, Slots: 5_000_000, Entries: 20_000_000, Tags: true},
		Recovery: RecoveryConfig{CheckCRC: true},
		Ext:      ExtConfig{FileBytes: 48 << 20},
	}
}

// MaxDeliverableBody is the size of the largest body that consumers can receive, in bytes. A frame has 16 MiB. The rest
// is for the header of the response and the other fields of the record, whose properties grow when a message is
// delayed or retried.
const MaxDeliverableBody = 16<<20 - 64<<10

// BodyLimit returns how many bytes the body of a new message may have.
func (c *Config) BodyLimit() int { return min(int(c.MaxMessageBytes), MaxDeliverableBody) }

// PropertyLimit returns how many bytes of properties a message may have when it is appended: the store adds a checksum to
// them if it is configured to (enabledAppendPropCRC).
func (c *Config) PropertyLimit() int {
	if c.Recovery.AppendSeal {
		return message.MaxProperties - commitlog.RecordCRCSize
	}
	return message.MaxProperties
}

// Validate reports all invalid settings.
func (c *Config) Validate() error {
	var errs []error
	wrong := func(bad bool, keys fault.Keys, format string, args ...any) {
		if bad {
			errs = append(errs, keys.Errorf(format, args...))
		}
	}
	wrong(c.Root == "", fault.Of("storePathRootDir"), "storePathRootDir is empty")
	wrong(c.Flush != SyncFlush && c.Flush != AsyncFlush, fault.Of("flushDiskType"),
		"flushDiskType is %q, it must be %s or %s", c.Flush, SyncFlush, AsyncFlush)
	wrong(len(c.LogDirs()) == 0, fault.Of("readOnlyCommitLogStorePaths", "storePathCommitLog"),
		"readOnlyCommitLogStorePaths contains all directories of storePathCommitLog: no log file could be created")
	wrong(c.LogFileBytes < 4096, fault.Of("mappedFileSizeCommitLog"),
		"mappedFileSizeCommitLog is %d, the minimum is 4096 bytes", c.LogFileBytes)
	wrong(c.QueueFileBytes < 20, fault.Of("mappedFileSizeConsumeQueue"),
		"mappedFileSizeConsumeQueue is %d, the minimum is 20 bytes", c.QueueFileBytes)
	wrong(c.BatchFileBytes < 46, fault.Of("mapperFileSizeBatchConsumeQueue"),
		"mapperFileSizeBatchConsumeQueue is %d, the minimum is 46 bytes", c.BatchFileBytes)
	wrong(c.Ext.FileBytes < 64 || c.Ext.FileBytes > math.MaxInt32, fault.Of("mappedFileSizeConsumeQueueExt"),
		"mappedFileSizeConsumeQueueExt is %d, it must be 64 bytes to 2 GiB", c.Ext.FileBytes)
	wrong(c.MaxMessageBytes < 1, fault.Of("maxMessageSize"),
		"maxMessageSize is %d, the minimum is 1 byte", c.MaxMessageBytes)
	wrong(c.Index.Slots < 1 || c.Index.Entries < 2, fault.Of("maxHashSlotNum", "maxIndexNum"),
		"maxHashSlotNum is %d and maxIndexNum is %d, the minimum is 1 and 2", c.Index.Slots, c.Index.Entries)
	return errors.Join(append(errs, c.Retention.Validate())...)
}

// LogDirs returns the directories in which log files are created.
func (c *Config) LogDirs() []string {
	dirs := splitDirs(c.CommitLogDir)
	if len(dirs) == 0 {
		dirs = []string{filepath.Join(c.Root, "commitlog")}
	}
	old := c.oldLogDirs()
	return slices.DeleteFunc(dirs, func(dir string) bool { return slices.Contains(old, dir) })
}

// SegmentDirs returns the directories that can have segments.
func (c *Config) SegmentDirs() []string {
	return SegmentDirs(c.Root, append(c.LogDirs(), c.oldLogDirs()...))
}

// SegmentDirs returns the directories that can have the segments of a store with some directories of the log.
func SegmentDirs(root string, logDirs []string) []string {
	dirs := []string{filepath.Join(root, SegmentsDir)}
	for _, dir := range logDirs {
		if dir = filepath.Join(dir, SegmentsDir); !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// oldLogDirs returns the directories that have log files but get no new ones.
func (c *Config) oldLogDirs() []string { return splitDirs(c.OldLogDirs) }

// splitDirs splits a list of directories that is separated by commas.
func splitDirs(list string) (dirs []string) {
	for dir := range strings.SplitSeq(list, ",") {
		if dir = strings.TrimSpace(dir); dir != "" {
			dirs = append(dirs, filepath.Clean(dir))
		}
	}
	return dirs
}

func (c *Config) queueDir() string       { return filepath.Join(c.Root, "consumequeue") }
func (c *Config) batchQueueDir() string  { return filepath.Join(c.Root, "batchconsumequeue") }
func (c *Config) extDir() string         { return filepath.Join(c.Root, "consumequeue_ext") }
func (c *Config) indexDir() string       { return filepath.Join(c.Root, "index") }
func (c *Config) checksumDir() string    { return filepath.Join(c.Root, "checksums") }
func (c *Config) checkpointPath() string { return filepath.Join(c.Root, "checkpoint") }
func (c *Config) retentionPath() string  { return filepath.Join(c.Root, "retention.json") }
func (c *Config) abortPath() string      { return filepath.Join(c.Root, "abort") }
