// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// CheckStore returns what Goddard would not take over from the store in root, which need not exist. It changes nothing, and leaves it to
// the broker to report files that cannot be read. If Goddard has run with the store before, a refusal would come too late: then all
// findings are warnings.
func CheckStore(fsys vfs.FS, root string) (found Findings) {
	d := directory{fsys, root}
	moved := d.has("retention.json") || d.has("formatVersion") // Only Goddard writes these files.
	for _, r := range rules {
		if r.stored == nil {
			continue
		}
		name := r.stored(d)
		if name == "" {
			continue
		}
		f := r.finding(d.path(name), "HOST:PORT")
		if f.Severity == Loss {
			f.Steps = slices.Concat([]string{"start the Java broker"}, f.Steps,
				[]string{"stop the Java broker, and move " + name + " out of the store. To accept the loss, do only this step"})
		} else {
			f.Steps = append(f.Steps, "or, if the Java broker no longer used "+name+", move that directory out of the store")
		}
		if moved {
			f.Severity = Warning
		}
		found = append(found, f)
	}
	if moved {
		return found
	}
	var topics protocol.TopicConfigWrapper
	var groups protocol.SubscriptionGroupWrapper
	d.decode("config/topics.json", &topics)
	d.decode("config/subscriptionGroup.json", &groups)
	return append(found, Check(&Source{Topics: topics.TopicConfigTable, Groups: groups.SubscriptionGroupTable})...)
}

// directory is a store. The names in its methods are relative to root.
type directory struct {
	fs   vfs.FS
	root string
}

func (d directory) path(name string) string { return filepath.Join(d.root, name) }

func (d directory) has(name string) bool {
	_, err := d.fs.Stat(d.path(name))
	return err == nil
}

func (d directory) names(dir string) (names []string) {
	entries, _ := d.fs.ReadDir(d.path(dir))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func (d directory) decode(name string, table any) {
	if d.has(name) {
		_, _ = statefile.Peek(d.fs, d.path(name), func(b []byte) error { return javajson.Unmarshal(b, table) })
	}
}

// trace returns the name of the file or directory which shows that a rule applies to a store, or "".
type trace func(directory) string

// filled finds the first of some directories that is not empty.
func filled(dirs ...string) trace {
	return func(d directory) string {
		for _, dir := range dirs {
			if len(d.names(dir)) > 0 {
				return dir
			}
		}
		return ""
	}
}

// hasRecords reports whether something was written to the RocksDB database in dir.
func (d directory) hasRecords(dir string) bool {
	return slices.ContainsFunc(d.names(dir), func(name string) bool {
		info, err := d.fs.Stat(filepath.Join(d.root, dir, name))
		return err == nil && info.Size() > 0 && (filepath.Ext(name) == ".sst" || filepath.Ext(name) == ".log")
	})
}

func dledgerLog(d directory) string {
	for _, name := range d.names("") {
		if strings.HasPrefix(name, "dledger-") && len(d.names(filepath.Join(name, "data"))) > 0 {
			return name
		}
	}
	return ""
}

// messageDatabase is where RocketMQ 5.5 can keep transactions, timers and the key index. It always exists. After a kill it may be empty
// although it was used, because RocketMQ rebuilds it from the log.
const messageDatabase = "rocksdbstore"

func (d directory) hadMessages(topic string) bool {
	return len(d.names(filepath.Join("consumequeue", topic, "0"))) > 0
}

func storedTransactions(d directory) string {
	if !d.hadMessages(RocksDBHalfTopic) {
		return ""
	}
	return filled(messageDatabase)(d)
}

func storedTimers(d directory) string {
	wheelUnused := d.has("timerwheel") && !d.has("timerlog")
	if d.hadMessages(protocol.TopicWheelTimer) && (wheelUnused || d.hasRecords(messageDatabase)) {
		return filled(messageDatabase)(d)
	}
	return ""
}

func storedMappings(d directory) string {
	const name = "config/topicQueueMapping.json"
	var file struct {
		Topics map[string]*protocol.TopicQueueMappingDetail `json:"topicQueueMappingInfoMap"`
	}
	if d.decode(name, &file); len(file.Topics) == 0 {
		return ""
	}
	return name
}
