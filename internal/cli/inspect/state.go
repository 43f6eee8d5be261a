// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/text/textfile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

// StateFile is a state file of a server, such as topics.json, with its backup and journals.
type StateFile struct {
	Path        string
	Generations []Generation // existing files: the file itself, its backup, journals and leftovers
	Used        string       // path of the file that a server would use; "": none
	Err         error        // why no file is used; fs.ErrNotExist if there is none
	Changes     []Change     // changes in the journals
	Table       Table        // content of the used file with the applied changes; nil: none
}

// Generation is one of the files.
type Generation struct {
	Path     string
	Role     string // see the Role constants
	Size     int64
	Modified time.Time
	Version  string // data version, "" if there is none
	Fault    string
	Records  int // number of records in a journal

	damaged bool // the Fault of a journal is not a torn write
}

// Values of Generation.Role.
const (
	RoleFile     = "file"
	RoleBackup   = "generation before"
	RoleJournal  = "journal"
	RoleOlder    = "journal before"
	RoleDamaged  = "put aside as damaged"
	RoleStale    = "journal of a replaced file"
	RoleLeftover = "leftover of a write"
)

// Change is a record of a journal.
type Change struct {
	Path   string
	At     int64 // position in the file, bytes
	Counts bool  // the change is newer than the used file and therefore applied
	Value  Table
	Fault  string
}

// Table is decoded JSON or a table of settings. Values are of type string, int64, float64, bool, []any or Table.
type Table = map[string]any

// endings contains the suffixes of the files that belong to a state file, longer ones first.
var endings = []struct{ suffix, role string }{
	{".journal.old.tmp", RoleLeftover}, {".journal.old", RoleOlder}, {".journal.tmp", RoleLeftover}, {".journal", RoleJournal},
	{".journal.stale", RoleStale}, {".bak.tmp", RoleLeftover}, {".bak", RoleBackup}, {".damaged", RoleDamaged}, {".tmp", RoleLeftover}, {"", RoleFile},
}

// tables contains the name of the table that a state file must have to be valid.
var tables = map[string]string{
	"topics.json":             "topicConfigTable",
	"subscriptionGroup.json":  "subscriptionGroupTable",
	"consumerOffset.json":     "offsetTable",
	"lmqConsumerOffset.json":  "offsetTable",
	"delayOffset.json":        "offsetTable",
	"messageRequestMode.json": "messageRequestModeMap",
	"consumerFilter.json":     "filterDataByTopic",
}

// FindStates reads the state files at path: a store directory, a directory with state files, or a file.
func FindStates(path string) ([]*StateFile, error) {
	dir, only := part(path, configName), ""
	if !isDir(path) { // a file, which can be missing if there is a backup or journal
		dir, only = filepath.Dir(path), stem(filepath.Base(path))
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	byName := make(map[string]bool)
	for _, e := range entries {
		if name := stem(e.Name()); !e.IsDir() && (name == only || only == "" && isState(name)) {
			byName[name] = true
		}
	}
	var files []*StateFile
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		s, err := ReadState(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, s)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("no state files at %s", path)
	}
	return files, nil
}

// stem returns the name of the state file to which a file belongs.
func stem(name string) string {
	for _, e := range endings {
		if base, ok := strings.CutSuffix(name, e.suffix); ok && base != "" {
			return base
		}
	}
	return name
}

func isState(name string) bool {
	return strings.HasSuffix(name, ".json") || strings.HasSuffix(name, ".properties") || name == "timermetrics" || name == "transactionMetrics"
}

// ReadState reads a state file like a server, and the files that belong to it. It returns an error only if a file cannot be
// read. Faults in the files are part of the result.
func ReadState(path string) (*StateFile, error) {
	s := &StateFile{Path: path}
	for _, e := range endings {
		g := Generation{Path: path + e.suffix, Role: e.role}
		info, err := os.Stat(g.Path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		g.Size, g.Modified = info.Size(), info.ModTime()
		if e.role == RoleFile || e.role == RoleBackup {
			g.inspect(path)
		}
		s.Generations = append(s.Generations, g)
	}
	slices.SortStableFunc(s.Generations, func(a, b Generation) int { return cmp.Compare(len(a.Path), len(b.Path)) })
	s.Used, s.Err = statefile.Peek(vfs.OS, path, func(b []byte) (err error) {
		s.Table, err = decodeState(path, b)
		return err
	})
	if s.Err != nil {
		s.Table = nil
	}
	if merge := mergers[filepath.Base(path)]; merge != nil {
		return s, s.readChanges(merge)
	}
	return s, s.readJournals()
}

// inspect sets the fault and version of a file.
func (g *Generation) inspect(path string) {
	b, err := os.ReadFile(g.Path)
	if err != nil {
		g.Fault = err.Error()
		return
	}
	if allZero(b) {
		g.Fault = "empty or only zero bytes"
		return
	}
	if text, err := textfile.Decode(b); err == nil {
		b = text
	}
	t, err := decodeState(path, b)
	if err != nil {
		g.Fault = err.Error()
		return
	}
	if v, ok := t["dataVersion"].(Table); ok {
		g.Version = versionText(v)
	}
}

func versionText(t Table) string {
	v := dataVersion(t)
	at := time.UnixMilli(v.Timestamp).Format("2006-01-02 15:04:05.000")
	return fmt.Sprintf("%d/%d at %s", v.StateVersion, v.Counter, at)
}

// decodeState decodes the content of the state file at path or of its backup.
func decodeState(path string, b []byte) (Table, error) {
	name := filepath.Base(path)
	t := Table{}
	if strings.HasSuffix(name, ".properties") {
		properties, err := config.ParseProperties(b)
		for _, p := range properties {
			t[p.Key] = p.Value
		}
		return t, err
	}
	if err := javajson.Unmarshal(b, &t); err != nil {
		return nil, err
	}
	if table := tables[name]; table != "" {
		if _, ok := t[table].(Table); !ok {
			return nil, fmt.Errorf("it has no %s", table)
		}
	}
	return t, nil
}
