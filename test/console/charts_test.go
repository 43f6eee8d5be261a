// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

// chartSeconds is the script for the lengths of the periods of all charts.
const chartSeconds = `[...document.querySelectorAll(".plot:has(canvas)")].map(e => JSON.parse(e.dataset.chart)).map(c => c.stepSeconds * c.series[0].values.length)`

// chartsCover waits until all charts have a period within limits.
func (b *browser) chartsCover(leastMinutes, mostMinutes int) {
	b.t.Helper()
	b.until(fmt.Sprintf(`(all => all.length > 0 && all.every(s => s === all[0] && s >= %d && s <= %d))(%s)`, 60*leastMinutes, 60*mostMinutes, chartSeconds))
}

// pointIn returns a point of the first chart. part is 0 at the left end of its drawing, and 1 at the right end.
func (b *browser) pointIn(part float64) (x, y float64) {
	b.t.Helper()
	box := run(b, chromedp.Evaluate[[]float64](`(e => {
		e.scrollIntoView({ block: "center" });
		const box = e.getBoundingClientRect();
		return [box.left, box.width, box.top + box.height / 2];
	})(document.querySelector(".plot .u-over"))`))
	return box[0] + part*box[1], box[2]
}

// drag drags the mouse through a part of the first chart.
func (b *browser) drag(from, to float64) {
	b.t.Helper()
	x1, y := b.pointIn(from)
	x2, _ := b.pointIn(to)
	right, _ := b.pointIn(1)
	once := chromedp.ClickCount(1)
	b.do(
		chromedp.MouseEvent(chromedp.MouseMoved, x1, y),
		chromedp.MouseEvent(chromedp.MousePressed, x1, y, chromedp.ButtonLeft, once),
		chromedp.MouseEvent(chromedp.MouseMoved, min(x2, right-2), y, chromedp.ButtonLeft),
		chromedp.MouseEvent(chromedp.MouseMoved, x2, y, chromedp.ButtonLeft),
		chromedp.MouseEvent(chromedp.MouseReleased, x2, y, chromedp.ButtonLeft, once),
	)
}

// hover moves the mouse to a part of the first chart.
func (b *browser) hover(part float64) {
	b.t.Helper()
	x, y := b.pointIn(part)
	b.do(chromedp.MouseEvent(chromedp.MouseMoved, x, y))
}

// typePeriod enters a period, and submits it.
func (b *browser) typePeriod(since, until string) {
	b.t.Helper()
	b.until(fmt.Sprintf(`(form => { form.since.value = %q; form.until.value = %q; form.requestSubmit(); return true; })(document.forms.period)`, since, until))
}

// refreshed waits until the page has replaced its charts by itself.
func (b *browser) refreshed() {
	b.t.Helper()
	b.until(`(window.earlier = document.querySelector(".plot")) !== null`)
	b.until(`!window.earlier.isConnected`)
}

// command runs a command of the program against the server.
func (s *server) command(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command(binary(), append(args, "-n", s.nameServer)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", args, err, out)
	}
}

// sharedCursor is true if all four charts show a cursor at the same time.
const sharedCursor = `(times => times.length === 4 && new Set(times).size === 1)([...document.querySelectorAll(".tip:not([hidden]) .at")].map(e => e.textContent))
	&& document.querySelectorAll(".u-cursor-x:not(.u-off)").length === 4`

func TestCharts(t *testing.T) {
	b := openBrowser(t, startServer(t, nil))
	b.login()
	b.until(`document.querySelectorAll(".plot canvas").length === 4`)
	b.until(`(window.faults = []) && !addEventListener("error", e => faults.push(e.message)) && !addEventListener("securitypolicyviolation", e => faults.push(e.violatedDirective))`)
	b.chartsCover(60, 60)

	b.drag(0.25, 0.5)
	b.chartsCover(14, 16)
	b.until(`location.search.includes("since=") && location.search.includes("until=") && !document.querySelector(".ranges [aria-current]")`)
	zoomed := run(b, chromedp.Location())
	b.hover(0.4)
	b.until(sharedCursor)
	b.refreshed()
	b.chartsCover(14, 16)
	b.until(sharedCursor)
	b.do(chromedp.MouseEvent(chromedp.MouseMoved, 5, 5))
	b.until(`!document.querySelector(".tip:not([hidden])")`)
	b.until(`!history.back()`)
	b.chartsCover(60, 60)

	b.drag(0.5, 1.03) // A period that reaches the present has no end.
	b.chartsCover(29, 31)
	b.until(`location.search.includes("since=") && !location.search.includes("until=")`)

	b.typePeriod("3h", "1h")
	b.chartsCover(120, 121)
	b.typePeriod("1h", "3h")
	b.find("#period .error", "begins after its end")
	b.until(`location.search === "?since=3h&until=1h"`)

	b.do(chromedp.Focus(chromedp.CSS("#chart-Lag")), chromedp.KeyEvent(kb.ArrowLeft))
	b.until(sharedCursor)
	b.do(chromedp.KeyEvent("+"))
	b.chartsCover(59, 62)
	b.do(chromedp.KeyEvent("-")) // The chart has kept the focus.
	b.chartsCover(118, 126)
	b.press("[data-range]", "24h")
	b.chartsCover(24*60, 24*60)
	b.until(`location.search === "?range=24h"`)
	if faults := run(b, chromedp.Evaluate[string](`faults.join("; ")`)); faults != "" {
		t.Error(faults)
	}

	b.open(strings.TrimPrefix(zoomed, b.s.url))
	b.chartsCover(14, 16)
	b.accessible()
	b.open("/?since=yesterday")
	b.find("#fault", "want a time such as")
	b.follow("main a", "without parameters")
	b.chartsCover(60, 60)
}

// TestMarksOfChanges makes changes on the command line, of which the console learns only through the audit logs.
func TestMarksOfChanges(t *testing.T) {
	s := startServer(t, nil)
	s.command(t, "topic", "create", "orders")
	s.command(t, "group", "create", "billing")
	s.command(t, "group", "create", "mailer")
	s.command(t, "produce", "orders", "hello")
	s.command(t, "offset", "reset", "billing", "orders", "--to", "latest", "--yes")
	s.command(t, "config", "set", "fileReservedTime=100")
	const password = "long enough for a viewer"
	if err := s.call("POST", "/users", map[string]any{"name": "vera", "password": password, "role": "viewer"}, nil); err != nil {
		t.Fatal(err)
	}
	b := openBrowser(t, s)
	b.login()
	b.open("/groups/billing?since=5m")
	b.find("#marks", "Settings were changed: fileReservedTime=100.")
	b.find("#marks", "The offsets of group billing in topic orders were reset.")
	b.find("#marks", "The settings of group billing were saved.")
	b.find("#marks", "The server started")
	b.until(`document.querySelectorAll(".mark.reset").length === 3`) // Each chart has one for all queues.
	b.accessible()
	b.inEachLanguage("marks", "/groups/billing?since=5m", "were reset", "位点已重置")
	b.open("/groups/mailer")
	b.until(`document.querySelector(".mark.setting") && !document.querySelector(".mark.reset")`)

	viewer := openBrowser(t, s)
	viewer.do(enter("input[name=name]", "vera"), enter("input[name=password]", password), click("button[type=submit]"), visible("nav"))
	viewer.open("/groups/billing")
	viewer.find("#marks", "The server started")
	viewer.until(`!document.querySelector(".mark.reset, .mark.setting")`)
}

// spreadMasters waits until each broker group has its master on another server, and returns the masters by server.
// The server that starts first can have all masters, until the controllers move them.
func (s *server) spreadMasters(t *testing.T) map[string]string {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		var page struct {
			BrokerGroups []struct {
				Brokers []struct{ Address, Server, State string }
			}
		}
		if err := s.call("GET", "/servers", nil, &page); err != nil {
			t.Fatal(err)
		}
		masters, formed := map[string]string{}, true
		for _, g := range page.BrokerGroups {
			for _, broker := range g.Brokers {
				if broker.State == "master" {
					masters[broker.Server] = broker.Address
				} else if broker.State != "inSync" {
					formed = false
				}
			}
		}
		if formed && len(masters) == len(page.BrokerGroups) {
			return masters
		}
		if time.Now().After(end) {
			t.Fatalf("the masters are not spread: %+v", page)
		}
	}
}

// TestMarkOfFailover kills the master of a broker group while an operator looks at the overview of another server.
func TestMarkOfFailover(t *testing.T) {
	var join []string
	for range 3 {
		join = append(join, testport.Addr(testport.Claim(t)))
	}
	others := map[string]*exec.Cmd{}
	for _, addr := range join[1:] {
		cmd := goddard("server", "--data", t.TempDir(), "--nameserver-listen", addr, "--broker-listen", "127.0.0.1:0", "--http-listen", "",
			"--grpc-listen", "127.0.0.1:0", "--join", strings.Join(join, ","))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
		others[addr] = cmd
	}
	// A server whose settings differ from those of the masters would get no master role.
	s := startServer(t, nil, "--nameserver-listen", join[0], "--join", strings.Join(join, ","), "--set", "transactionCheckInterval=30000")
	b := openBrowser(t, s)
	b.login()
	b.open("/servers")
	b.until(`[...document.querySelectorAll("#placement .badge")].filter(e => ["master", "in sync"].includes(e.innerText)).length == 9`)
	victim, master := others[join[1]], s.spreadMasters(t)[join[1]]
	b.open("/?since=3m")
	b.find("#marks", "The server started")
	if err := victim.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	b.find("#marks li:first-child", "in place of "+master)
	b.find("#marks", "Marks may be missing")
	b.until(`[...document.querySelectorAll(".plot")].every(e => e.querySelector(".mark.election"))`)
	b.hover(run(b, chromedp.Evaluate[float64](`parseFloat(document.querySelector(".mark.election").style.left) / 100`)) - 0.005)
	b.find(".tip .event", "in place of "+master)
	b.screenshot("failover", false)
}
