// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package display

import (
	"encoding/json"
	"fmt"
	"html/template"
	"math"
	"strconv"
	"strings"
	"time"
)

// Chart shows series over time. Values have the unit.
type Chart struct {
	Title  string    `json:"title" doc:"title of the chart"`
	Unit   Unit      `json:"unit" enum:"/s|messages|ms|%|s|B|B/s" doc:"unit of the values; /s means messages per second, s means seconds, and B means bytes"`
	Start  time.Time `json:"start" doc:"time of the first value"`
	Step   int64     `json:"stepSeconds" doc:"time between two values, in seconds"`
	Series []Series  `json:"series" doc:"lines of the chart"`

	Omitted int `json:"omittedSeries,omitempty" doc:"number of lines that are left out, because only the 12 highest are shown; absent if the chart is complete"`
}

const (
	colours  = 6           // of lines, in the style sheet
	MaxLines = 2 * colours // each colour is used for a solid line and for a dashed line
)

// style returns the CSS classes of the series with an index.
func (ch *Chart) style(i int) string {
	switch name := ch.Series[i].Name; {
	case name == "Refused":
		return "refused"
	case name == "Out": // the second colour is too close to the red of refused messages
		return "s3"
	case i >= colours:
		return fmt.Sprintf("s%d dashed", i%colours)
	}
	return fmt.Sprintf("s%d", i)
}

// Series is one line of a chart.
type Series struct {
	Name   string  `json:"name" doc:"name of the line; it can be empty if the chart has only one line"`
	Values []Point `json:"values" doc:"one value for each step, the oldest first; null where nothing was measured"`
	Now    Point   `json:"now" doc:"the latest single measurement, not averaged over a step; null if unknown"`
}

// Unit is the unit of numbers in a chart.
type Unit string

const (
	PerSecond      Unit = "/s"
	Messages       Unit = "messages"
	Millis         Unit = "ms"
	Percent        Unit = "%"
	Seconds        Unit = "s"
	Bytes          Unit = "B"
	BytesPerSecond Unit = "B/s"
)

// Point is a value of a series, NaN if there is none.
type Point float64

// MarshalJSON returns null for NaN, and otherwise four digits.
func (p Point) MarshalJSON() ([]byte, error) {
	if math.IsNaN(float64(p)) {
		return []byte("null"), nil
	}
	return strconv.AppendFloat(nil, float64(p), 'g', 4, 64), nil
}

// Empty reports whether nothing was measured.
func (ch *Chart) Empty() bool {
	for _, s := range ch.Series {
		for _, v := range s.Values {
			if !math.IsNaN(float64(v)) {
				return false
			}
		}
	}
	return true
}

// figure is what the script charts.js needs to draw a chart.
type figure struct {
	Chart
	Now time.Time `json:"now"` // by the clock of the server
}

// data returns a chart as the value of an HTML attribute.
func (p *Printer) data(ch Chart) string {
	data, _ := json.Marshal(figure{ch, p.Now}) // It cannot fail, because NaN becomes null.
	return template.HTMLEscapeString(string(data))
}

// Figure returns the title and the legend of a chart, and the element in which charts.js draws it. Each line gets the
// colour of its key in the legend, which comes from the style sheet.
func (p *Printer) Figure(ch Chart) template.HTML {
	var b strings.Builder
	text := template.HTMLEscapeString
	title := p.T(ch.Title)
	fmt.Fprintf(&b, `<figure class="chart"><figcaption><span class="title">%s</span><span class="legend">`, text(title))
	if ch.Omitted > 0 {
		fmt.Fprintf(&b, `<b>%s</b>`, text(p.T("The highest %d of %d", len(ch.Series), len(ch.Series)+ch.Omitted)))
	}
	for i, s := range ch.Series {
		name := p.Node(p.T(s.Name))
		now := "–"
		if v := float64(s.Now); !math.IsNaN(v) {
			now = p.Amount(ch.Unit, v)
		}
		fmt.Fprintf(&b, `<span><i class="key %s"></i><span class="name">%s</span> <b>%s</b></span>`, ch.style(i), text(name), text(now))
	}
	fmt.Fprintf(&b, `</span></figcaption><div class="plot" id="chart-%s" data-chart="%s"`, text(strings.ReplaceAll(ch.Title, " ", "-")), p.data(ch))
	fmt.Fprintf(&b, ` tabindex="0" role="application" aria-label="%s" aria-describedby="chart-keys">`, text(title))
	if ch.Empty() {
		fmt.Fprintf(&b, `<p class="none">%s</p>`, text(p.T("No data in this period")))
	}
	b.WriteString(`<div class="tip" role="status" aria-live="off" hidden></div></div></figure>`)
	return template.HTML(b.String())
}

// Spark returns the element in which charts.js draws one series of a chart, small and without axes.
func (p *Printer) Spark(ch Chart, i int) template.HTML {
	ch.Series = ch.Series[i : i+1]
	return template.HTML(fmt.Sprintf(`<div class="spark s0" aria-hidden="true" data-chart="%s"></div>`, p.data(ch)))
}

// Bar returns a bar that is filled in part. Its class depends on the part, if it shows a usage.
func Bar(part float64, usage bool) template.HTML {
	class := ""
	switch {
	case usage && part >= 0.85:
		class = " bad"
	case usage && part >= 0.75:
		class = " warn"
	}
	return template.HTML(fmt.Sprintf(`<svg class="bar%s" aria-hidden="true"><rect class="back" width="100%%" height="100%%" rx="3"/><rect class="fill" width="%.1f%%" height="100%%" rx="3"/></svg>`,
		class, 100*min(max(part, 0), 1)))
}
