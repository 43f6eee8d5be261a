// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package storecmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/cli/inspect"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

func newDumpConfig() *cobra.Command {
	var f dumpFlags
	cmd := &cobra.Command{
		Use:   "config PATH",
		Short: "Print the state files of a server: topics, groups, offsets, settings",
		Long: "Print the state files of a server: topics, groups, offsets of groups and delay levels, and changed\n" +
			"settings. For each file the command also shows its backup and journals, and which of them a server\n" +
			"would use. The entries include the changes in the journals. Passwords and secret keys are not shown.",
		Example: "  goddard dump config goddard-data\n" +
			"  goddard dump config store/config/consumerOffset.json --key orders@\n" +
			"  goddard dump config goddard-data/namesrv",
		RunE: func(cmd *cobra.Command, args []string) error {
			return runDump(cmd, &f, args[0], func(d *dump) error { return d.config(args[0]) })
		},
	}
	f.addTo(cmd)
	f.keyFlag(cmd, "only entries whose name contains this `text`")
	f.maxFlag(cmd, "entries")
	return cmd
}

func (d *dump) config(path string) error {
	files, err := inspect.FindStates(path)
	if err != nil {
		return err
	}
	for _, s := range files {
		if s.Err != nil && !errors.Is(s.Err, fs.ErrNotExist) {
			d.damage++
		}
		hideSecrets("", s.Table)
		for _, c := range s.Changes {
			hideSecrets("", c.Value)
		}
		if err := d.generations(s); err != nil {
			return err
		}
		if err := d.changes(s); err != nil {
			return err
		}
		if err := d.entries(s); err != nil {
			return err
		}
	}
	return nil
}

// generationLine is the JSON output for a file.
type generationLine struct {
	Kind       string `json:"kind"`
	File       string `json:"file"`
	Role       string `json:"role"`
	Bytes      int64  `json:"bytes"`
	ModifiedAt string `json:"modifiedAt"`
	Version    string `json:"version,omitempty"`
	Records    int    `json:"records,omitempty"`
	Counts     bool   `json:"counts"`
	Fault      string `json:"fault,omitempty"`
}

func (d *dump) generations(s *inspect.StateFile) error {
	if !d.json {
		state := ""
		if s.Err != nil {
			state = "  DAMAGED: " + s.Err.Error()
		}
		if err := d.line("%s%s", s.Path, state); err != nil {
			return err
		}
	}
	for i := range s.Generations {
		g := &s.Generations[i]
		counts := g.Path == s.Used || g.Role == inspect.RoleJournal || g.Role == inspect.RoleOlder
		if d.json {
			if err := d.object(generationLine{"generation", g.Path, g.Role, g.Size, render.JSONTime(g.Modified), g.Version, g.Records, counts, g.Fault}); err != nil {
				return err
			}
			continue
		}
		text := fmt.Sprintf("  %-20s %9d bytes  written %s", g.Role, g.Size, g.Modified.Format("2006-01-02 15:04:05"))
		if g.Version != "" {
			text += "  version " + g.Version
		}
		if g.Records > 0 {
			text += fmt.Sprintf("  %d changes", g.Records)
		}
		if g.Path == s.Used {
			text += "  used"
		}
		if g.Fault != "" {
			text += "  DAMAGED: " + g.Fault
		}
		if err := d.line("%s", text); err != nil {
			return err
		}
	}
	return nil
}

// changeLine is the JSON output for a change in a journal.
type changeLine struct {
	Kind   string        `json:"kind"`
	File   string        `json:"file"`
	At     int64         `json:"at"`
	Counts bool          `json:"counts"`
	Fault  string        `json:"fault,omitempty"`
	Value  inspect.Table `json:"value"`
}

func (d *dump) changes(s *inspect.StateFile) error {
	for _, c := range s.Changes {
		if c.Fault != "" {
			d.damage++
		}
		if d.json {
			if err := d.object(changeLine{"change", c.Path, c.At, c.Counts, c.Fault, c.Value}); err != nil {
				return err
			}
			continue
		}
		state := "already in the file"
		switch {
		case c.Fault != "":
			state = "DAMAGED: " + c.Fault
		case c.Counts:
			state = "applied"
		}
		if err := d.line("  change at byte %d of %s, %s: %s", c.At, filepath.Base(c.Path), state, compact(c.Value)); err != nil {
			return err
		}
	}
	return nil
}

// EntryLine is the JSON output for an entry of a table.
type EntryLine struct {
	Kind  string `json:"kind"`
	File  string `json:"file"`
	Table string `json:"table"`
	Key   string `json:"key"`
	Value any    `json:"value"`
}

// entries prints the tables of a file, one entry per line.
func (d *dump) entries(s *inspect.StateFile) error {
	for _, name := range slices.Sorted(maps.Keys(s.Table)) {
		inner, ok := s.Table[name].(inspect.Table)
		if name == "dataVersion" && !d.json {
			continue // printed by generations
		}
		if !ok || name == "dataVersion" {
			if err := d.entry(s, "", name, s.Table[name]); err != nil {
				return err
			}
			continue
		}
		if !d.json {
			if err := d.line("  %s: %d", name, len(inner)); err != nil {
				return err
			}
		}
		for _, key := range slices.Sorted(maps.Keys(inner)) {
			if err := d.entry(s, name, key, inner[key]); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *dump) entry(s *inspect.StateFile, table, key string, value any) error {
	if d.key != "" && !strings.Contains(key, d.key) {
		return nil
	}
	if d.json {
		if err := d.object(EntryLine{"entry", s.Path, table, key, value}); err != nil {
			return err
		}
		return d.show()
	}
	indent := "  "
	if table != "" {
		indent = "    "
	}
	if err := d.line("%s%-40s %s", indent, render.Readable(key), compact(value)); err != nil {
		return err
	}
	return d.show()
}

// compact formats a value on one line: tables as name=value, and nested values as JSON.
func compact(value any) string {
	t, ok := value.(inspect.Table)
	if !ok {
		return plain(value)
	}
	var parts []string
	for _, name := range slices.SortedFunc(maps.Keys(t), byNumber) {
		parts = append(parts, render.Readable(name)+"="+plain(t[name]))
	}
	return strings.Join(parts, "  ")
}

func plain(value any) string {
	if text, ok := value.(string); ok {
		return render.Readable(text)
	}
	b, err := json.Marshal(value)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// byNumber compares names. Numbers are sorted by value.
func byNumber(a, b string) int {
	if len(a) != len(b) && isNumber(a) && isNumber(b) {
		return len(a) - len(b)
	}
	return strings.Compare(a, b)
}

func isNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }
