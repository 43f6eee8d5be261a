// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package display

import (
	"encoding/json"
	"fmt"
	"html/template"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Chart shows series over time. Values have the unit.
type Chart struct {
	Title  string    `json:"title" doc:"title of the chart"`
	Unit   Unit      `json:"unit" enum:"/s|messages|ms|%|s" doc:"unit of the values; /s means messages per second, and s means seconds"`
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
	PerSecond Unit = "/s"
	Messages  Unit = "messages"
	Millis    Unit = "ms"
	Percent   Unit = "%"
	Seconds   Unit = "s"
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

// Top returns the upper end of the axis: a round number that is not below any value.
func (ch *Chart) Top() float64 {
	highest := 0.0
	for _, s := range ch.Series {
		for _, v := range s.Values {
			if !math.IsNaN(float64(v)) {
				highest = max(highest, float64(v))
			}
		}
	}
	switch {
	case ch.Unit == Percent:
		return 100
	case highest <= 10 && (ch.Unit == Messages || ch.Unit == Seconds && highest > 1):
		return max(2*math.Ceil(highest/2), 2) // the axis also shows the half, which must be a whole number
	case highest <= 0:
		return 1
	case ch.Unit == PerSecond:
		highest = max(highest, 0.1)
	}
	if ch.Unit == Seconds && highest > 10 {
		for _, s := range []float64{20, 60, 120, 240, 600, 1200, 3600, 2 * 3600, 6 * 3600, 12 * 3600, 24 * 3600, 48 * 3600} {
			if s >= highest {
				return s
			}
		}
		return 24 * 3600 * math.Ceil(highest/(24*3600))
	}
	power := math.Pow(10, math.Floor(math.Log10(highest)))
	for _, f := range []float64{1, 1.2, 1.6, 2, 3, 4, 5, 6, 8, 10} {
		if f*power >= highest {
			return f * power
		}
	}
	return 10 * power
}

const plotHeight = 1000 // of the inner coordinate system, which is stretched to the size of the chart

// path returns the line of a series and the area below it, as SVG path data.
func (s *Series) path(top float64) (line, area string) {
	var l, a strings.Builder
	open, begin := false, 0
	end := func(i int) {
		if open {
			if i-1 == begin {
				l.WriteString("h.01") // a single point is visible as a dot
			}
			fmt.Fprintf(&a, "L%d %dL%d %dZ", i-1, plotHeight, begin, plotHeight)
		}
		open = false
	}
	for i, v := range s.Values {
		if math.IsNaN(float64(v)) {
			end(i)
			continue
		}
		command := "L"
		if !open {
			command, begin, open = "M", i, true
		}
		y := strconv.FormatFloat(plotHeight*(1-min(max(float64(v), 0)/top, 1)), 'f', 1, 64)
		fmt.Fprintf(&l, "%s%d %s", command, i, y)
		fmt.Fprintf(&a, "%s%d %s", command, i, y)
	}
	end(len(s.Values))
	return l.String(), a.String()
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

// ticks returns the times below a chart: full quarters of an hour, hours or days. Times at the ends are left out, because their text would be cut.
func (p *Printer) ticks(ch *Chart) []time.Time {
	minutes := map[int64]int{20: 15, 60: 60, 300: 240}[ch.Step]
	if minutes == 0 {
		minutes = 3 * 24 * 60
	}
	length := time.Duration(int64(len(ch.Series[0].Values)-1)*ch.Step) * time.Second
	year, month, day := ch.Start.In(p.Zone).Date()
	var list []time.Time
	for i := 0; ; i++ {
		at := time.Date(year, month, day, 0, i*minutes, 0, 0, p.Zone)
		if at.Sub(ch.Start) > length*19/20 {
			return list
		}
		if at.Sub(ch.Start) > length/20 {
			list = append(list, at)
		}
	}
}

// SVG returns the drawing of a chart. Colours come from the style sheet. The data are in an attribute, for the script
// that shows the values below the pointer.
//
// The console uses no chart library, because such libraries write colours and styles into the picture. These colours
// would not change with the theme, and the console's content security policy forbids inline styles.
func (p *Printer) SVG(ch Chart) template.HTML {
	var b strings.Builder
	text := template.HTMLEscapeString
	data, _ := json.Marshal(ch)
	fmt.Fprintf(&b, `<figure class="chart" data-chart="%s"><figcaption><span class="title">%s</span><span class="legend">`, text(string(data)), text(p.T(ch.Title)))
	var spoken []string
	if ch.Omitted > 0 {
		note := p.T("The highest %d of %d", len(ch.Series), len(ch.Series)+ch.Omitted)
		fmt.Fprintf(&b, `<b>%s</b>`, text(note))
		spoken = append(spoken, note)
	}
	for i := range ch.Series {
		s := &ch.Series[i]
		now := "–"
		if v := float64(s.Now); !math.IsNaN(v) {
			now = p.Amount(ch.Unit, v)
		}
		name := ""
		if s.Name != "" {
			name = p.T(s.Name)
		}
		if len(ch.Series) > 1 {
			fmt.Fprintf(&b, `<span><i class="key %s"></i>%s <b>%s</b></span>`, ch.style(i), text(name), text(now))
		} else {
			fmt.Fprintf(&b, `<b>%s</b>`, text(now))
		}
		spoken = append(spoken, strings.TrimSpace(name+" "+now))
	}
	fmt.Fprintf(&b, `</span></figcaption><svg class="plot" role="img" aria-label="%s">`, text(p.T(ch.Title)+": "+strings.Join(spoken, ", ")))
	top := ch.Top()
	for i := range 3 {
		// The plot is 140 pixels high and starts at 14.
		y := 14 + 70*i
		fmt.Fprintf(&b, `<line class="grid" x1="0" x2="100%%" y1="%d" y2="%d"/>`, y, y)
	}
	points := len(ch.Series[0].Values)
	fmt.Fprintf(&b, `<svg x="0" y="14" width="100%%" height="140" viewBox="0 0 %d %d" preserveAspectRatio="none">`, points-1, plotHeight)
	for i := range ch.Series {
		line, area := ch.Series[i].path(top)
		if len(ch.Series) < 3 {
			fmt.Fprintf(&b, `<path class="area %s" d="%s"/>`, ch.style(i), area)
		}
		fmt.Fprintf(&b, `<path class="line %s" d="%s"/>`, ch.style(i), line)
	}
	b.WriteString(`</svg>`)
	for i := range 2 {
		fmt.Fprintf(&b, `<text class="axis" x="-8" y="%d">%s</text>`, 18+70*i, text(p.Amount(ch.Unit, top*float64(2-i)/2)))
	}
	for _, at := range p.ticks(&ch) {
		format := "15:04"
		if ch.Step >= 1800 {
			format = "01-02"
		}
		fmt.Fprintf(&b, `<text class="axis time" x="%.1f%%" y="169">%s</text>`, 100*at.Sub(ch.Start).Seconds()/float64(ch.Step*int64(points-1)), at.Format(format))
	}
	if ch.Empty() {
		fmt.Fprintf(&b, `<text class="none" x="50%%" y="90">%s</text>`, text(p.T("No data yet")))
	}
	b.WriteString(`</svg></figure>`)
	return template.HTML(b.String())
}

// Spark returns a small chart of one series without axes.
func (p *Printer) Spark(ch Chart, i int) template.HTML {
	line, area := "", ""
	if known := slices.DeleteFunc(slices.Clone(ch.Series[i].Values), func(v Point) bool { return math.IsNaN(float64(v)) }); len(known) > 2 {
		line, area = ch.Series[i].path(ch.Top())
	}
	return template.HTML(fmt.Sprintf(`<svg class="spark" aria-hidden="true" viewBox="0 0 %d %d" preserveAspectRatio="none"><path class="area s0" d="%s"/><path class="line s0" d="%s"/></svg>`,
		len(ch.Series[i].Values)-1, plotHeight, area, line))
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
