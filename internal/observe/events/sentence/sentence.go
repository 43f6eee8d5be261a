// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sentence

import (
	_ "embed" // for the catalogs
	"maps"
	"regexp"
	"strings"
	"sync"

	"github.com/goddard-mq/goddard/internal/observe/events"
)

// Language is the code of a language. An unknown code selects English.
type Language string

// Languages of the sentences.
const (
	English Language = "en"
	Chinese Language = "zh"
)

var (
	//go:embed events.txt
	eventsFile string
	//go:embed phrases.txt
	phrasesFile string

	eventCatalog  = sync.OnceValue(func() catalog { return parse(eventsFile) })
	phraseCatalog = sync.OnceValue(func() catalog { return parse(phrasesFile) })

	// markup matches a field or an optional part of a template.
	markup = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\{[^}]*\}|\[[^\]]*\]`) })
)

// Of returns the description of an event. If the event is unknown or lacks a field, for example because a later release
// has recorded it, the result is the event's message followed by its fields.
func Of(e events.Event, lang Language) string {
	text, ok := eventCatalog().translate(e.Text, e.Fields, lang)
	if !ok {
		return e.String()
	}
	if broker := e.Fields["broker"]; broker != "" { // a server can run several brokers
		return broker + ": " + text
	}
	return text
}

// Selects is like f.Has, but also looks for the filter's text in the sentences of the event.
func Selects(f events.Filter, e events.Event) bool {
	if f.Has(e) {
		return true
	}
	if f.Text == "" {
		return false
	}
	e.Text = Of(e, English) + "\n" + Of(e, Chinese)
	return f.Has(e)
}

// entry holds the templates for the messages that match a pattern.
type entry struct {
	pattern          *regexp.Regexp
	english, chinese string
}

type catalog []entry

// parse reads an embedded file. The tests check that its entries are complete.
func parse(file string) catalog {
	toRegexp := strings.NewReplacer(`\{`, `(?P<`, `\}`, `>.+?)`, `\.\.\.`, `.*`)
	var c catalog
	for block := range strings.SplitSeq(strings.TrimSpace(file), "\n\n") {
		message, templates, _ := strings.Cut(block, "\n")
		english, chinese, _ := strings.Cut(templates, "\n")
		pattern := regexp.MustCompile("(?s)^" + toRegexp.Replace(regexp.QuoteMeta(message)) + "$")
		c = append(c, entry{pattern, english, chinese})
	}
	return c
}

// translate fills the template for a message. ok is false if there is no template, or if a field is missing.
func (c catalog) translate(message string, fields map[string]string, lang Language) (text string, ok bool) {
	for _, e := range c {
		match := e.pattern.FindStringSubmatch(message)
		if match == nil {
			continue
		}
		values := map[string]string{}
		maps.Copy(values, fields)
		for i, name := range e.pattern.SubexpNames() {
			values[name] = match[i]
		}
		if lang == Chinese {
			return fill(e.chinese, values, lang)
		}
		return fill(e.english, values, lang)
	}
	return "", false
}

// fill replaces the markup of a template. complete is false if a field outside the optional parts is missing.
func fill(template string, fields map[string]string, lang Language) (text string, complete bool) {
	complete = true
	text = markup().ReplaceAllStringFunc(template, func(part string) string {
		inner := part[1 : len(part)-1]
		if part[0] == '[' {
			if optional, ok := fill(inner, fields, lang); ok {
				return optional
			}
			return ""
		}
		name, form, _ := strings.Cut(inner, ":")
		value, present := format(fields[name], form, lang)
		complete = complete && present
		return value
	})
	return text, complete
}

// format returns the value of a field in one of the forms that the package comment lists.
func format(value, form string, lang Language) (text string, present bool) {
	switch form {
	case "if":
		return "", value == "true"
	case "list":
		if strings.HasPrefix(value, "[") && strings.HasSuffix(value, "]") {
			value = strings.ReplaceAll(value[1:len(value)-1], " ", ", ")
		}
	case "phrase":
		if phrase, ok := phraseCatalog().translate(value, nil, lang); ok {
			value = phrase
		}
	}
	return value, value != ""
}
