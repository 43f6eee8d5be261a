// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/goddard-mq/goddard/internal/config/fault"
)

// Target points to a struct that Load fills with settings.
type Target struct {
	Config any // a pointer to the Config of a package, which holds the default values
	// Except lists the keys that Load skips for this target. For example, a broker and a name server in one process
	// cannot share a port. So the name server's Target has listenPort in Except, and only the broker gets that setting.
	Except []string
	// Extra is true if the target holds settings of the whole process, such as those for TLS. It is false for the
	// settings of one role, such as the broker. If Extra is true, Loaded.Print omits the settings that the user has not
	// set.
	Extra bool
}

// Source describes where the value of a setting came from, such as a file, the environment or a flag.
type Source string

// These are the sources of settings, from the lowest priority to the highest.
const (
	FromDefault Source = "default"
	FromFile    Source = "file"
	// FromJavaOptions is a -DKEY=VALUE option for RocketMQ's JVM, in an environment variable such as JAVA_OPT. Most of
	// these options have a lower priority than the configuration file. The exceptions are options that turn on a safety
	// or security feature, or that limit disk usage. See JavaOptions.
	FromJavaOptions Source = "Java option"
	FromRequest     Source = "changed while running"
	FromEnvironment Source = "environment"
	FromFlag        Source = "flag"
)

// isLenient reports whether a source was probably written for RocketMQ. A number out of its range is then moved into it.
func (s Source) isLenient() bool { return s == FromFile || s == FromJavaOptions }

// Setting is the name (key) and the value of a setting, and the place where it was set.
type Setting struct {
	KV
	Where string // for example "broker.conf:12", "GODDARD_BROKER_NAME" or "--set"
}

// Layer holds the settings that come from one source, such as a configuration file or the command line.
type Layer struct {
	Source   Source
	Settings []Setting
	// Only, if it is not nil, points to the single Config struct to which this layer applies. If the field is nil, the
	// layer applies to all Config structs.
	//
	// A struct can have keys that it normally skips, listed in Target.Except. A layer for that struct alone can set
	// these keys too. For example, a name server in a broker's process skips listenPort, because that is the broker's
	// port. A layer for the name server alone can still set the name server's own listenPort.
	Only any
	// Warnings describe problems in the file or other source from which the settings were read, such as a key that
	// occurs twice.
	Warnings []string
	// Faults describe settings that the user has written, but that could not be read. Load fails with them.
	Faults []error
	// Empty is the name of the source if that is a file without any text.
	Empty string
}

// Add appends a setting, which overrides earlier settings with the same key. The first argument names the place where
// it was set, such as "broker.conf:12".
//
// A duration is converted to a number in the setting's own unit. For example, fileReservedTime is in hours, so "7d"
// becomes "168".
func (l *Layer) Add(where, key, value string) {
	l.Settings = append(l.Settings, Setting{KV{key, WithoutUnit(key, value)}, where})
}

// Loaded is the result of Load. It holds the warnings about the settings, and records where each value came from.
type Loaded struct {
	// Warnings has one sentence for each setting that has no effect, or that does not do what the user would expect.
	Warnings []string
	// Misread holds the settings that are not used as the user wrote them, because the key is unknown or the value was
	// changed. It maps each of them to its warning. These warnings are also in Warnings.
	Misread map[KV]string

	targets     []Target
	origins     map[place]origin
	defaults    map[place]string
	warned      map[string]bool
	unsupported map[string]Setting // settings that turn on a safety feature that Goddard lacks, by name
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

// Load fills the targets' Config structs with the settings of the layers, and then validates each struct. A later layer
// overrides an earlier one. The error lists all problems.
func Load(targets []Target, layers ...Layer) (*Loaded, error) {
	l := &Loaded{
		Misread:     map[KV]string{},
		targets:     targets,
		origins:     map[place]origin{},
		defaults:    map[place]string{},
		warned:      map[string]bool{},
		unsupported: map[string]Setting{},
	}
	for _, t := range targets {
		for _, kv := range List(t.Config) {
			l.defaults[place{t.Config, kv.Key}] = kv.Value
		}
	}
	return l, l.Lay(layers...)
}

// FlagError reports an unknown key or a malformed value in a setting from the command line.
type FlagError struct{ error }

func (e FlagError) Unwrap() error { return e.error }

// Lay applies further sources of settings to the Config structs that were passed to Load. The new values override those
// that are already loaded. Lay then validates the structs again.
func (l *Loaded) Lay(layers ...Layer) error {
	var faults []error
	for _, layer := range layers {
		l.Warnings = append(l.Warnings, layer.Warnings...)
		faults = append(faults, layer.Faults...)
		if layer.Empty != "" {
			l.warnMisread(Setting{Where: layer.Empty},
				"the file is empty, so all settings have their defaults; if that is intended, write a comment into it")
		}
		for _, s := range layer.Settings {
			hasField, processWide, err := l.applySetting(layer, s)
			// A server normally refuses to start if a setting asks for a protection that the server lacks, such as
			// RocketMQ's DLedger replication. trackUnsupported collects the settings for that check. Two kinds of
			// settings are exempt:
			//   - Settings that this process supports, such as tls.enable. processWide is true for them, because they
			//     have a field in a Config struct that applies to the whole process.
			//   - Settings that an admin request has saved. A request must never make the server's next start fail.
			isSafetyKey := layer.Source != FromRequest && !processWide && l.trackUnsupported(layer.Source, s)
			if err == nil && !isSafetyKey && !hasField && !l.warned[s.Key] {
				l.warned[s.Key] = true
				err = l.notApplied(layer.Source, s)
			}
			if err != nil && layer.Source == FromFlag {
				err = FlagError{err}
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

// trackUnsupported adds s to l.unsupported if s turns on a safety or security feature that Goddard lacks, such as
// RocketMQ's DLedger. The server can then report an error, instead of silently ignoring the setting. If s turns such a
// feature off, trackUnsupported removes any earlier entry for it.
//
// The result is true if the key of the setting belongs to one of these features, whether the value is on or off.
func (l *Loaded) trackUnsupported(source Source, s Setting) bool {
	k := knownKeys()[s.Key]
	if k == nil && source == FromJavaOptions {
		k = javaOnlyKeys[s.Key]
	}
	if k == nil || !k.protects {
		return false
	}
	delete(l.unsupported, s.Key)
	if k.unsupported(s.Value) {
		l.unsupported[s.Key] = s
	}
	return true
}

// Unsupported returns one sentence for each setting that turns on a safety or security feature that Goddard does not
// have, such as DLedger. A server should start with such settings only if the operator accepts the risk, for example
// with --ignore-setting.
func (l *Loaded) Unsupported() []string {
	var out []string
	for _, key := range slices.Sorted(maps.Keys(l.unsupported)) {
		s := l.unsupported[key]
		note := cmp.Or(knownKeys()[key], javaOnlyKeys[key]).note
		out = append(out, fmt.Sprintf("%s: %s=%s has no effect: %s", s.Where, key, Excerpt(s.Value), note))
	}
	return out
}

// applySetting stores the value of one setting in each Config struct that has a field for it.
//
// hasField is true if there is at least one such struct. processWide is true if one of them configures the whole
// process (Target.Extra), rather than a single role such as the broker.
func (l *Loaded) applySetting(layer Layer, s Setting) (hasField, processWide bool, err error) {
	for _, t := range l.targets {
		forOtherTarget := layer.Only != nil && layer.Only != t.Config
		excepted := layer.Only == nil && slices.Contains(t.Except, s.Key)
		if forOtherTarget || excepted {
			continue
		}
		if _, known := Get(t.Config, s.Key); !known {
			continue
		}
		hasField = true
		processWide = processWide || t.Extra
		r, err := Read(t.Config, layer.Source, s.KV)
		if err != nil {
			return true, processWide, err
		}
		if r.Note != "" {
			l.warnMisread(s, r.Note)
		}
		if _, err := Set(t.Config, s.Key, r.Value); err != nil {
			return true, processWide, err
		}
		l.origins[place{t.Config, s.Key}] = origin{layer.Source, s.Where}
	}
	return hasField, processWide, nil
}

// warnMisread adds a warning that Goddard has ignored the setting s, or has changed its value. It warns only once about
// the same key and value.
func (l *Loaded) warnMisread(s Setting, explanation string) {
	warning := s.Where + ": " + Excerpt(explanation)
	if l.Misread[s.KV] == "" {
		l.Misread[s.KV] = warning
		l.Warnings = append(l.Warnings, warning)
	}
}

// notApplied handles a setting that none of the target Config structs has. It adds a warning, or returns an error if
// the setting must not be ignored.
func (l *Loaded) notApplied(source Source, s Setting) error {
	if known := knownKeys()[s.Key]; known != nil {
		l.Warnings = append(l.Warnings, s.Where+": "+known.noEffect(s.Key))
		return nil
	}
	warning, err := unknown(source, s, l.targets, len(l.Misread) < maxSuggested)
	if err == nil {
		l.warnMisread(s, warning)
	}
	return err
}

func (l *Loaded) validate() []error {
	var faults []error
	for _, t := range l.targets {
		if err := validate(t.Config); err != nil {
			faults = append(faults, l.NameChangesFile(l.addPlaces(t, excerpted{err})))
		}
	}
	return faults
}

// addPlaces adds to a validation error the lines of the files that have set the settings which it is about.
func (l *Loaded) addPlaces(t Target, err error) error {
	var places []string
	for at, o := range l.origins {
		if at.config == t.Config && o.source == FromFile && fault.About(err, at.key) != nil {
			places = append(places, at.key+" is set in "+o.where)
		}
	}
	if len(places) == 0 {
		return err
	}
	slices.Sort(places)
	return fmt.Errorf("%w (%s)", err, strings.Join(places, "; "))
}

// Unused returns a warning for each setting that the user has changed from its default, but that has little or no
// effect because of another setting.
//
// A Config struct reports its ineffective settings through a method `Unused() map[string]string`, which maps each key
// to a reason. In the warning, the reason follows "KEY=VALUE", so it must read like "has no effect without
// tlsTestModeEnable=false".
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
				shown := Excerpt(Shown(key, value))
				warnings = append(warnings, fmt.Sprintf("%s: %s=%s %s", o.where, key, shown, why))
			}
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// NameChangesFile adds a hint to err, an error about invalid settings. If err mentions a setting that an admin request
// has changed, the hint names the file in which that change is saved. Without the hint, the user would look for the
// invalid value in the configuration file, and would not find it there.
func (l *Loaded) NameChangesFile(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	words := strings.FieldsFunc(text, func(r rune) bool {
		return r != '.' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
	var changed []string
	for p, o := range l.origins {
		if o.source == FromRequest && !strings.Contains(text, o.where) && slices.Contains(words, p.key) {
			advice := fmt.Sprintf("%s was changed by a request and saved in %s: remove that line", p.key, o.where)
			changed = append(changed, advice)
		}
	}
	if len(changed) == 0 {
		return err
	}
	slices.Sort(changed)
	return fmt.Errorf("%w; %s", err, strings.Join(changed, "; "))
}

// Source returns where the value of a setting of the target t came from. The results are the kind of source, such as
// FromFile, and the exact place, such as "broker.conf:12".
func (l *Loaded) Source(t Target, key string) (source Source, where string) {
	if o, ok := l.origins[place{t.Config, key}]; ok {
		return o.source, o.where
	}
	return FromDefault, ""
}

// Print writes the settings of the Config struct in t as a sorted properties file. A comment above a line names the
// source of the value, and a line without a comment has the default value. Passwords, secret keys and the secrets in
// URLs are hidden.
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

// keysOf returns the names of all settings that at least one of the targets accepts.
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
