// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package display

import (
	"fmt"
	"html/template"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Printer formats values for a person.
type Printer struct {
	Lang string
	Zone *time.Location
	Now  time.Time
}

// T translates a text. With arguments, it is a format.
func (p *Printer) T(text string, args ...any) string {
	if translated := Chinese()[text]; p.Lang == "zh" && translated != "" {
		text = translated
	}
	if len(args) == 0 {
		return text
	}
	args = slices.Clone(args)
	for i, arg := range args {
		switch arg := arg.(type) {
		case safety.Instant:
			if p.Zone != nil {
				args[i] = arg.In(p.Zone)
			}
		case protocol.Span:
			args[i] = p.Span(time.Duration(arg))
		}
	}
	return fmt.Sprintf(text, args...)
}

// Sentence returns a translated text with a capital letter and a full stop.
func (p *Printer) Sentence(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	stop := "."
	if p.Lang == "zh" {
		stop = "。"
	}
	return string(unicode.ToUpper(first)) + strings.TrimSuffix(text[size:], stop) + stop
}

// Node translates the name of a broker process, as naming.NodeTitle returns it.
func (p *Printer) Node(title string) string {
	if name, id, isSlave := strings.Cut(title, " slave "); isSlave {
		return p.T("%s slave %s", name, id)
	}
	return title
}

// When returns a time with its age in a tooltip.
func (p *Printer) When(t time.Time) template.HTML {
	if t.IsZero() {
		return template.HTML(`<span class="faint">` + template.HTMLEscapeString(p.T("never")) + `</span>`)
	}
	return template.HTML(fmt.Sprintf(`<time datetime="%s" title="%s">%s</time>`, t.UTC().Format(time.RFC3339Nano), template.HTMLEscapeString(p.Ago(t)), p.Clock(t)))
}

// Clock returns a time; without the day if it is today.
func (p *Printer) Clock(t time.Time) string {
	t = t.In(p.Zone)
	switch now := p.Now.In(p.Zone); {
	case t.Format("2006-01-02") == now.Format("2006-01-02"):
		return t.Format("15:04:05")
	case t.Year() == now.Year():
		return t.Format("01-02 15:04:05")
	}
	return t.Format(time.DateTime)
}

// moment is a time that is suggested for an input element.
type moment struct{ Value, Label string }

// Moments returns some times in the past.
func (p *Printer) Moments() []moment {
	year, month, day := p.Now.In(p.Zone).Date()
	const layout = "2006-01-02 15:04"
	list := []moment{}
	for _, ago := range []time.Duration{15 * time.Minute, time.Hour, 6 * time.Hour} {
		t := p.Now.Add(-ago)
		list = append(list, moment{t.In(p.Zone).Format(layout), p.Ago(t)})
	}
	for i := range 2 {
		t := time.Date(year, month, day-i, 0, 0, 0, 0, p.Zone)
		list = append(list, moment{t.Format(layout), t.Format("2006-01-02")})
	}
	return list
}

// Exact returns a time for a hidden input element.
func Exact(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// Ago returns how long ago a time was, or how far in the future it is.
func (p *Printer) Ago(t time.Time) string {
	if t.IsZero() {
		return p.T("never")
	}
	d := p.Now.Sub(t)
	switch {
	case d > -time.Second && d < time.Second:
		return p.T("now")
	case d < 0:
		return p.T("in %s", p.Span(-d))
	}
	return p.T("%s ago", p.Span(d))
}

// Span returns a duration in its two largest units.
func (p *Printer) Span(d time.Duration) string {
	switch {
	case d < 0:
		return "–"
	case d < time.Second:
		return p.T("%d ms", d.Milliseconds())
	case d < time.Minute:
		return p.T("%d s", int(d.Seconds()))
	case d < time.Hour:
		return two(p.T("%d min", int(d.Minutes())), p.T("%d s", int(d.Seconds())%60), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return two(p.T("%d h", int(d.Hours())), p.T("%d min", int(d.Minutes())%60), int(d.Minutes())%60)
	}
	return two(p.T("%d d", int(d.Hours())/24), p.T("%d h", int(d.Hours())%24), int(d.Hours())%24)
}

// two joins the texts of two amounts. It leaves out the smaller one if its value is 0.
func two(larger, smaller string, value int) string {
	if value == 0 {
		return larger
	}
	return larger + " " + smaller
}

// Amount returns a value of a chart with its unit.
func (p *Printer) Amount(u Unit, v float64) string {
	switch u {
	case PerSecond:
		return Rate(v) + "/s"
	case Millis:
		if v > 0 && v < 10 {
			return strconv.FormatFloat(v, 'g', 2, 64) + " ms"
		}
		return Short(v) + " ms"
	case Bytes:
		return textvalue.FormatBytes(int64(v))
	case BytesPerSecond:
		return textvalue.FormatBytes(int64(v)) + "/s"
	case Percent:
		return strconv.FormatFloat(v, 'f', 0, 64) + " %"
	case Seconds:
		return p.Span(time.Duration(v * float64(time.Second)))
	}
	return Short(v)
}

// Digits returns a number with separators: 12,345.
func Digits(n int64) string {
	text := strconv.FormatInt(n, 10)
	start := 0
	if n < 0 {
		start = 1
	}
	for i := len(text) - 3; i > start; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Short returns a number with at most four digits and a suffix: 950, 12.3k, 4.5M.
func Short(v float64) string {
	for _, s := range []struct {
		size   float64
		suffix string
	}{{1e9, "G"}, {1e6, "M"}, {1e4, "k"}} {
		if v >= s.size {
			unit := s.size
			if s.suffix == "k" {
				unit = 1e3
			}
			return strings.TrimSuffix(strconv.FormatFloat(v/unit, 'f', 1, 64), ".0") + s.suffix
		}
	}
	return Digits(int64(math.Round(v)))
}

// Rate is short with one or two decimals for small numbers.
func Rate(v float64) string {
	decimals := 1
	switch {
	case v <= 0 || v >= 10:
		return Short(v)
	case v < 0.005:
		return "<0.01"
	case v < 1:
		decimals = 2
	}
	return strings.TrimRight(strings.TrimRight(strconv.FormatFloat(v, 'f', decimals, 64), "0"), ".")
}

// PathTo returns the path with these parts.
func PathTo(parts ...any) string {
	var b strings.Builder
	for _, part := range parts {
		b.WriteString("/" + url.PathEscape(fmt.Sprint(part)))
	}
	return b.String()
}

// WithQuery returns the address of a page with other parameters, given as names and values. An empty value removes one.
func WithQuery(u *url.URL, pairs ...any) string {
	q := u.Query()
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := fmt.Sprint(pairs[i]), fmt.Sprint(pairs[i+1])
		if t, ok := pairs[i+1].(time.Time); ok {
			value = Exact(t)
		}
		if q.Del(name); value != "" {
			q.Set(name, value)
		}
	}
	next := url.URL{Path: u.Path, RawPath: u.RawPath, RawQuery: q.Encode()}
	return next.String()
}
