// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// browser is a page in Chromium.
type browser struct {
	t   testing.TB
	ctx context.Context
	s   *server
}

// openBrowser starts Chromium, which ends with the test. CHROMIUM names the program; the default is the one on the PATH.
func openBrowser(t testing.TB, s *server) *browser {
	t.Helper()
	program := os.Getenv("CHROMIUM")
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil && program == "" {
			program = path
		}
	}
	if program == "" {
		t.Fatal("Chromium is missing: install it, or set CHROMIUM to its path")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.UserDataDir(t.TempDir()), chromedp.WindowSize(1360, 900),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("hide-scrollbars", true), chromedp.Flag("lang", "en-US"),
		chromedp.Flag("ignore-certificate-errors", true)) // for the certificate that a server generates
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // it does not start as root otherwise
	}
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	b := &browser{t, ctx, s}
	if err := chromedp.Do(ctx, chromedp.Navigate(s.url)); err != nil { // the browser lives as long as the context of the first call
		t.Fatal(err)
	}
	return b
}

type step = chromedp.Action[chromedp.Void]

// do runs steps. An error ends the test.
func (b *browser) do(steps ...step) {
	b.t.Helper()
	run(b, chromedp.Steps(steps...))
}

// run runs an action and returns its value. An error ends the test.
func run[T any](b *browser, a chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, timeout)
	defer cancel()
	value, err := chromedp.Run(ctx, a)
	if err != nil {
		at, _ := chromedp.Run(b.ctx, chromedp.Location())
		text, _ := chromedp.Run(b.ctx, chromedp.Text(chromedp.CSS("body")))
		b.t.Fatalf("%v\nat %s:\n%.3000s", err, at, text)
	}
	return value
}

func visible(selector string) step { return chromedp.WaitVisible(chromedp.CSS(selector)) }
func click(selector string) step   { return pressOn(selector, "") }
func enter(selector, text string) step {
	return chromedp.SendKeys(chromedp.CSS(selector), text)
}

// login logs in as admin.
func (b *browser) login() {
	b.t.Helper()
	b.do(visible("input[name=name]"), enter("input[name=name]", "admin"), enter("input[name=password]", b.s.password), click("button[type=submit]"), visible("nav"))
}

// open opens a page of the console.
func (b *browser) open(path string) {
	b.t.Helper()
	b.do(chromedp.Navigate(b.s.url+path), visible("main"))
}

// screenshot writes the page to SCREENSHOTS/name.png, if that is set.
func (b *browser) screenshot(name string, full bool) {
	b.t.Helper()
	dir := os.Getenv("SCREENSHOTS")
	if dir == "" {
		return
	}
	picture := chromedp.CaptureScreenshot()
	if full {
		picture = chromedp.FullScreenshot(100)
	}
	if err := os.WriteFile(filepath.Join(dir, name+".png"), run(b, picture), 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// show sets size and theme of the page.
func (b *browser) show(width, height int64, theme string) {
	b.t.Helper()
	var options []chromedp.EmulateViewportOption
	if width < 600 {
		options = append(options, chromedp.EmulateMobile)
	}
	b.do(chromedp.EmulateViewport(width, height, options...))
	if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: theme}},
	}); err != nil {
		b.t.Fatal(err)
	}
}
