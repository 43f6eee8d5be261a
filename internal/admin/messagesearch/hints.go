// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagesearch

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/match"
)

// extent describes the messages of some queues.
type extent struct {
	count  int64
	end    int64 // is the highest end offset
	newest time.Time
}

func (e *extent) add(other extent) {
	e.count += other.count
	e.end = max(e.end, other.end)
	if other.newest.After(e.newest) {
		e.newest = other.newest
	}
}

// hints collects sentences.
type hints struct {
	format func(format string, args ...any) string
	texts  []string
}

func (h *hints) say(format string, args ...any) { h.texts = append(h.texts, h.format(format, args...)) }

// Hints returns sentences about the conditions that look mistyped, after Run. The first part of a search has the hints
// about its bounds. The last part has the others, if no part had a match. The function format may translate.
func (s *Search) Hints(format func(format string, args ...any) string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var stored extent
	finished := true
	for _, c := range s.scans {
		stored.add(c.extent)
		finished = finished && len(c.spans) == 0
	}
	h := hints{format: format}
	if s.resume == nil && len(s.report.Gaps) == 0 {
		h.aboutBounds(&s.query, stored, finished && s.report.Searched == 0)
	}
	if finished && s.seenAll && s.report.Matches == 0 && (s.report.Searched > 0 || s.resume != nil) {
		h.aboutConditions(&s.query.Conditions, s.seen, s.matcher.Fields(s.seen))
	}
	return h.texts
}

// timeAsNumber matches seconds and milliseconds since 1970, and dates such as 20260131 with an optional time of day.
var timeAsNumber = regexp.MustCompile(`^(?:[12]\d{9}|[12]\d{12}|20\d\d[01]\d[0-3]\d(?:\d{4}|\d{6})?)$`)

func (h *hints) aboutBounds(q *Query, stored extent, selectsNone bool) {
	for _, offset := range []*int64{&q.FromOffset, q.UntilOffset} {
		if offset != nil && *offset > stored.end && timeAsNumber.MatchString(strconv.FormatInt(*offset, 10)) {
			h.say("%d was read as an offset. Write a time as 2026-01-31T08:00:00 or @MILLISECONDS.", *offset)
		}
	}
	if !selectsNone || stored.count == 0 {
		return
	}
	if q.FromOffset > 0 || q.UntilOffset != nil {
		h.say("No message is in this range. The highest offset is %d.", stored.end-1)
	}
	for _, bound := range []time.Time{q.Since, q.Until} {
		if !bound.IsZero() {
			h.say("No message is in this range. Check the date and the zone of %s: the newest message is from %s.",
				bound.Format(time.RFC3339), stored.newest.In(bound.Location()).Format(time.RFC3339))
			return
		}
	}
}

func (h *hints) aboutConditions(c *match.Conditions, seen match.Seen, fields []match.FieldReport) {
	if seen&match.SeenBody == 0 {
		if c.Body != "" || len(fields) > 0 {
			h.say("No searched message has the given tag, key or properties, so no body was compared.")
		}
		for _, value := range []string{c.Tags, c.Key, c.LiteTopic} {
			h.aboutValue(value)
		}
		return
	}
	h.aboutValue(c.Body)
	before := len(h.texts)
	if len(fields) > 0 && seen&match.SeenJSON == 0 {
		h.say("No searched message has a JSON body. Search for a text instead of a field.")
	} else {
		for _, f := range fields {
			h.aboutField(f)
		}
	}
	if len(h.texts) > before && c.Tags+c.Key+c.LiteTopic+c.SQL != "" {
		h.say("Only the bodies of messages with the given tag, key or properties were searched.")
	}
}

var furtherCondition = regexp.MustCompile(`(?i)(?:\s(?:and|or)\s|[\s,;&|])\s*[\pL_][\pL\d_.]*\s*[=<>]`)

func (h *hints) aboutField(f match.FieldReport) {
	switch {
	case f.Finding&match.HasValue != 0:
		return
	case f.Finding&match.HasPath == 0:
		h.say("No searched message has the path %q. A path begins at the top of the body, and case matters.", f.Path)
	case f.Finding&match.HasSimilar != 0:
		h.say("A value at %q differs from %q only in case, spaces or quotes.", f.Path, f.Value)
	case f.Finding&match.HasObject != 0:
		h.say("The path %q leads to an object. Add the name of one of its fields.", f.Path)
	}
	if furtherCondition.MatchString(f.Value) {
		h.say("%q was read as one value. For several fields, repeat --field, or field= in the URL.", f.Value)
	} else if hasEscape.MatchString(f.Value) && !strings.HasPrefix(f.Value, `"`) {
		h.say("The escapes in %s were compared literally. Put the value in double quotes to decode them.", f.Value)
	} else if !strings.HasPrefix(f.Value, `"`) {
		h.aboutValue(f.Value)
	}
}

var (
	inQuotes    = regexp.MustCompile("^['‘“`].*['’”`]$")
	hasEscape   = regexp.MustCompile(`\\(?:u[[:xdigit:]]{4}|["\\/bfnrt])`)
	hasWildcard = regexp.MustCompile(`^[*%].|.\*|\D%$`)
)

func (h *hints) aboutValue(value string) {
	switch {
	case inQuotes.MatchString(value):
		h.say("The quotes in %q were read as a part of the value. Try it without them.", value)
	case hasWildcard.MatchString(value):
		h.say("%q was compared literally, because a search has no wildcards.", value)
	}
}
