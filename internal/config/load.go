// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"
)

// Target is a Config to fill. Keys in Except are ignored: if two roles run in one process, a key such as listenPort
// applies to only one of them.
type Target struct {
	Config any // pointer to the Config of a package, with its default values
	Except []string
	// Extra is set for settings of the process that belong to no role. They are printed only if they are set.
	Extra bool
}

// Source is the kind of source that a value came from.
type Source string

// Sources, from the lowest priority to the highest.
const (
	FromDefault     Source = "default"
	FromFile        Source = "file"
	FromRequest     Source = "changed while running"
	FromEnvironment Source = "environment"
	FromFlag        Source = "flag"
)

// Setting is a key with its value and where it was set.
type Setting struct {
	KV
	Where string // "broker.conf:12", "GODDARD_BROKER_NAME", "--set"
}

// Layer holds the settings of one source.
type Layer struct {
	Source   Source
	Settings []Setting
	// Only, if set, is the single Config that the layer applies to, including the keys in its Except.
	Only any
	// Warnings are about the source itself, such as a key that it sets twice.
	Warnings []string
	// Lost has what the author of the source probably meant to set, but did not.
	Lost []Lost
}

// Lost is a setting that a source does not make, with the cause.
type Lost struct {
	Setting
	Why string
}

// Add appends a setting, which overrides earlier ones of the same key.
func (l *Layer) Add(where, key, value string) {
	l.Settings = append(l.Settings, Setting{KV{key, value}, where})
}

// Loaded is the result of loading layers.
type Loaded struct {
	Warnings []string // about settings that have no effect, or another one than they say; one sentence each
	// Misread has the warnings about unknown keys, and about values that are not used as they are written.
	Misread map[KV]string

	targets     []Target
	origins     map[place]origin
	defaults    map[place]string
	warned      map[string]bool
	unsupported map[string]Setting // that enable missing safety or security features, by key
}

// place identifies one setting of one Config.
type place struct {
	config any
	key    string
}

type origin struct {
	source Source
	where  string
}

// Load applies the layers to the targets in order and validates each target. The error joins all problems.
func Load(targets []Target, layers ...Layer) (*Loaded, error) {
	l := &Loaded{targets: targets, origins: map[place]origin{}, warned: map[string]bool{}, unsupported: map[string]Setting{}}
	l.Misread, l.defaults = map[KV]string{}, map[place]string{}
	for _, t := range targets {
		for _, kv := range List(t.Config) {
			l.defaults[place{t.Config, kv.Key}] = kv.Value
		}
	}
	return l, l.Lay(layers...)
}

// Lay applies more layers.
func (l *Loaded) Lay(layers ...Layer) error {
	var faults []error
	for _, layer := range layers {
		l.Warnings = append(l.Warnings, layer.Warnings...)
		for _, lost := range layer.Lost {
			l.misread(lost.Setting, lost.Why)
		}
		for _, s := range layer.Settings {
			taken, extra, err := l.lay(layer, s)
			// A change by request must not keep a server from starting.
			protects := layer.Source != FromRequest && !extra && l.protects(s)
			if err == nil && !protects && !taken && !l.warned[s.Key] {
				l.warned[s.Key] = true
				err = l.notApplied(layer.Source, s)
			}
			if err != nil {
				faults = append(faults, fmt.Errorf("%s: %w", s.Where, err))
			}
		}
	}
	if len(faults) == 0 {
		faults = l.validate()
	}
	return errors.Join(faults...)
}

// protects reports whether a key controls a safety or security feature that Goddard does not have yet, and records
// the value with the highest priority.
func (l *Loaded) protects(s Setting) bool {
	k := knownKeys()[s.Key]
	if k == nil || !k.protects {
		return false
	}
	delete(l.unsupported, s.Key)
	if k.unsupported(s.Value) {
		l.unsupported[s.Key] = s
	}
	return true
}

// Unsupported returns one sentence for each setting that enables a safety or security feature that Goddard does not
// have yet, such as access control. A server should start with them only if the operator accepts that.
func (l *Loaded) Unsupported() []string {
	var out []string
	for _, key := range slices.Sorted(maps.Keys(l.unsupported)) {
		s := l.unsupported[key]
		out = append(out, fmt.Sprintf("%s: %s=%s has no effect: %s", s.Where, key, Excerpt(s.Value), knownKeys()[key].note))
	}
	return out
}

// lay applies a setting to the targets that have its key. extra reports whether one of them has Target.Extra.
func (l *Loaded) lay(layer Layer, s Setting) (taken, extra bool, err error) {
	for _, t := range l.targets {
		if layer.Only != nil && layer.Only != t.Config || layer.Only == nil && slices.Contains(t.Except, s.Key) {
			continue
		}
		if _, known := Get(t.Config, s.Key); !known {
			continue
		}
		taken, extra = true, extra || t.Extra
		r, err := Read(t.Config, layer.Source, s.KV)
		if err != nil {
			return true, extra, err
		}
		if r.Ignored {
			l.misread(s, "ignored: "+r.Note)
			continue
		}
		if r.Note != "" {
			l.misread(s, r.Note)
		}
		if _, err := Set(t.Config, s.Key, r.Value); err != nil {
			return true, extra, err
		}
		l.origins[place{t.Config, s.Key}] = origin{layer.Source, s.Where}
	}
	return taken, extra, nil
}

// misread adds a warning about a setting that is not used as it is written.
func (l *Loaded) misread(s Setting, why string) {
	warning := s.Where + ": " + Excerpt(why)
	if l.Misread[s.KV] == "" {
		l.Misread[s.KV] = warning
		l.Warnings = append(l.Warnings, warning)
	}
}

// notApplied adds a warning for a key that no target has, or returns an error if it must not be ignored.
func (l *Loaded) notApplied(source Source, s Setting) error {
	if known := knownKeys()[s.Key]; known != nil {
		l.Warnings = append(l.Warnings, s.Where+": "+known.noEffect(s.Key))
		return nil
	}
	warning, err := unknown(source, s, l.targets, len(l.Misread) < maxSuggested)
	if err == nil {
		l.misread(s, warning)
	}
	return err
}

func (l *Loaded) validate() []error {
	var faults []error
	for _, t := range l.targets {
		err := validate(t.Config)
		for _, key := range optional {
			if at := (place{t.Config, key}); err != nil && l.origins[at].source == FromFile {
				err = l.discard(at, err)
			}
		}
		if err != nil {
			faults = append(faults, l.NameChangesFile(l.nameMisread(excerpted{err})))
		}
	}
	return faults
}

// discard resets a setting to its default if one of the faults of its Config mentions it. It returns the faults that remain.
func (l *Loaded) discard(at place, faults error) error {
	for fault := range strings.Lines(faults.Error()) {
		if !strings.Contains(fault, at.key) {
			continue
		}
		value, _ := Get(at.config, at.key)
		if _, err := Set(at.config, at.key, l.defaults[at]); err != nil {
			return err
		}
		l.misread(Setting{KV{at.key, value}, l.origins[at].where}, "ignored: "+strings.TrimSpace(fault))
		delete(l.origins, at)
		return validate(at.config)
	}
	return faults
}

// nameMisread adds the warnings about the settings that an error mentions, because they may be its cause.
func (l *Loaded) nameMisread(err error) error {
	var causes []string
	keys := keysOf(l.targets)
	for kv, warning := range l.Misread {
		if keys[kv.Key] && strings.Contains(err.Error(), kv.Key) {
			causes = append(causes, warning)
		}
	}
	if len(causes) == 0 {
		return err
	}
	slices.Sort(causes)
	return fmt.Errorf("%w (%s)", err, strings.Join(causes, "; "))
}

// Unused returns a warning for each setting that differs from its default, but has no effect or is capped because of the other settings. A
// Config reports these with a method Unused() map[string]string, which returns the rest of the sentence by key.
func (l *Loaded) Unused() []string {
	var warnings []string
	for _, t := range l.targets {
		c, ok := t.Config.(interface{ Unused() map[string]string })
		if !ok {
			continue
		}
		for key, why := range c.Unused() {
			at := place{t.Config, key}
			value, _ := Get(t.Config, key)
			if o := l.origins[at]; o.where != "" && o.source != FromDefault && value != l.defaults[at] {
				warnings = append(warnings, fmt.Sprintf("%s: %s=%s %s", o.where, key, Excerpt(Shown(key, value)), why))
			}
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// NameChangesFile adds the file with settings changed by requests to an error that mentions the key of such a
// setting. The user would not find them in the configuration file.
func (l *Loaded) NameChangesFile(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	words := strings.FieldsFunc(text, func(r rune) bool { return r != '.' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	var changed []string
	for p, o := range l.origins {
		if o.source == FromRequest && !strings.Contains(text, o.where) && slices.Contains(words, p.key) {
			changed = append(changed, fmt.Sprintf("%s was changed by a request and saved in %s: remove that line", p.key, o.where))
		}
	}
	if len(changed) == 0 {
		return err
	}
	slices.Sort(changed)
	return fmt.Errorf("%w; %s", err, strings.Join(changed, "; "))
}

// Source returns the source of a target's value for a key.
func (l *Loaded) Source(t Target, key string) (source Source, where string) {
	if o, ok := l.origins[place{t.Config, key}]; ok {
		return o.source, o.where
	}
	return FromDefault, ""
}

// Print writes the settings of a target as a sorted properties file. A comment above a line names the source of its
// value; lines without a comment have the default value. Passwords and keys are not shown.
func (l *Loaded) Print(w io.Writer, t Target) error {
	var out strings.Builder
	for _, kv := range List(t.Config) {
		if source, where := l.Source(t, kv.Key); where != "" {
			fmt.Fprintf(&out, "# %s: %s\n", source, where)
		} else if t.Extra {
			continue
		}
		out.WriteString(FormatProperties([]KV{{kv.Key, Shown(kv.Key, kv.Value)}}))
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// keysOf returns the keys of the targets.
func keysOf(targets []Target) map[string]bool {
	keys := map[string]bool{}
	for _, t := range targets {
		for _, f := range Fields(t.Config) {
			if !slices.Contains(t.Except, f.Key) {
				keys[f.Key] = true
			}
		}
	}
	return keys
}
