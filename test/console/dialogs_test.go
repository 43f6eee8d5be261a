// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

// A dialog starts from the present. In these tests, requests to the API stand for a second user.

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// dialog presses a button, and waits until its dialog is open.
func (b *browser) dialog(selector, text string) {
	b.t.Helper()
	b.press(selector, text)
	b.until(`!!document.querySelector("dialog[open]")`)
}

// field returns the script for a field of the open dialog.
func field(name string) string {
	return fmt.Sprintf(`document.querySelector("dialog[open] [name=%s]")`, name)
}

// set gives a field of the open dialog a value.
func (b *browser) set(name, value string) {
	b.t.Helper()
	b.until(fmt.Sprintf(`(%s.value = %q, %[1]s.dispatchEvent(new Event("change", { bubbles: true })))`, field(name), value))
}

// holds waits until a field of the open dialog has a value.
func (b *browser) holds(name, value string) {
	b.t.Helper()
	b.until(fmt.Sprintf(`%s.value === %q`, field(name), value))
}

func (b *browser) cancel() {
	b.t.Helper()
	b.press("dialog[open] [data-close]", "")
}

func (b *browser) save() {
	b.t.Helper()
	b.follow("dialog[open] [type=submit]", "")
}

func TestDialogShowsWhatAnotherUserHasChanged(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	s.must(t, "POST", "/topics", object{"name": "orders", "queues": 1}, nil)
	s.must(t, "POST", "/groups", object{"name": "billing"}, nil)
	b := openBrowser(t, s)
	b.login()

	b.open("/groups/billing")
	s.must(t, "PUT", "/groups/billing", object{"enabled": "false"}, nil)
	b.dialog("[data-open=settings]", "")
	b.holds("enabled", "false")
	b.set("enabled", "true")
	s.must(t, "PUT", "/groups/billing", object{"retries": 3}, nil) // while the dialog is open
	b.save()
	b.dialog("[data-open=settings]", "")
	b.holds("enabled", "true")
	b.holds("retries", "3")
	b.set("retries", "4")
	b.save()
	b.find("#toast", "maxReconsumeTimes") // This warning is no part of the plan.

	b.open("/topics/orders")
	s.must(t, "PUT", "/topics/orders", object{"permission": 4}, nil)
	b.dialog("[data-open=settings]", "")
	b.holds("permission", "4")
	b.find("#head", "read only")
	b.cancel()
	s.must(t, "DELETE", "/topics/orders", nil, nil)
	b.press("[data-open=settings]", "")
	b.find("#toast", "orders")
	b.until(`!document.querySelector("dialog[open]")`)
}

func TestNewPasswordLeavesTheRoleAlone(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	s.must(t, "POST", "/users", object{"name": "carl", "password": "correct horse", "role": "admin"}, nil)
	b := openBrowser(t, s)
	b.login()
	b.open("/users")
	b.dialog("[data-open=change-carl]", "")
	b.set("role", "operator")
	b.cancel()
	b.dialog("[data-open=change-carl]", "")
	b.holds("role", "admin")
	s.must(t, "PUT", "/users/carl", object{"role": "viewer"}, nil)
	b.set("password", "battery staple")
	b.save()
	b.find("tr:has([data-open=change-carl])", "viewer")

	s.must(t, "DELETE", "/users/carl", nil, nil)
	b.follow("[data-open=change-carl]", "")
	b.find("#toast", "no longer possible")
}

func TestDialogForgetsItsLastUse(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	b := openBrowser(t, s)
	b.login()
	b.open("/brokers/broker-a?show=all")
	b.dialog(`[data-from$="=maxMessageSize"]`, "")
	b.set("value", "abc")
	b.do(click("dialog[open] [name=all]"))
	b.press("dialog[open] [type=submit]", "")
	b.find("dialog[open] .error", "abc")
	b.cancel()
	s.must(t, "PUT", "/brokers/broker-a/settings", object{"key": "fileReservedTime", "value": "100"}, nil)
	b.dialog(`[data-from$="=fileReservedTime"]`, "")
	b.holds("value", "100")
	b.until(`!document.querySelector("dialog[open] :is(input:checked, .error:not([hidden]))")`)

	b.until(`!!fetch("../logout", { method: "POST" }).then(() => window.loggedOut = true)`)
	b.until(`window.loggedOut`)
	b.press("dialog[open] [type=submit]", "")
	b.find("dialog[open] .error", "Your session has ended")
}

func TestChangeOfTheOwnPassword(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	b := openBrowser(t, s)
	b.login()
	b.open("/account")
	b.do(enter("[name=old]", s.password), enter("[name=new]", "correct horse"), enter("[data-repeats]", "correct hors"))
	b.until(`document.querySelector("[data-repeats]").validationMessage === "The two passwords differ."`)
	b.do(enter("[data-repeats]", "e"))
	b.follow("main button", "Save")
	b.find("#toast", "Log in with the new one")
	b.follow("[data-language]", "")
	b.find("button", "登录")
}

func TestTimesKeepTheirSecondsAndForms(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	s.must(t, "POST", "/topics", object{"name": "orders", "queues": 1}, nil)
	s.must(t, "POST", "/topics/orders/messages", object{"body": "first", "keys": "4711"}, nil)
	b := openBrowser(t, s)
	b.login()
	for _, since := range []string{"2020-01-05 18:29:42", "10m", "2020/1/5", "2020年1月5日", "2020-01-05T8:00"} {
		b.open("/messages?topic=orders&key=4711")
		b.do(enter("[name=since]", since))
		b.follow(".search button", "Search")
		b.find(".messages", "first")
		b.until(fmt.Sprintf(`document.querySelector("[name=since]").value === %q`, since))
	}
	b.open("/messages?topic=orders&key=4711&since=2020-01-05+18:29:42")
	b.follow(".head a", "Search by content")
	b.until(`(form => form.since.value === "2020-01-05 18:29:42" && form.key.value === "4711")(document.forms["scan-form"])`)
	b.until(`/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d$/.test(document.querySelector("#scan td a").innerText)`)
}

// tabTo presses the key Tab until an element has the focus.
func (b *browser) tabTo(selector string) {
	b.t.Helper()
	for range 100 {
		if run(b, chromedp.Evaluate[bool](fmt.Sprintf(`document.activeElement.matches(%q)`, selector))) {
			return
		}
		b.do(chromedp.KeyEvent(kb.Tab))
	}
	b.t.Fatalf("the key Tab does not reach %s", selector)
}

func TestKeyboardAlone(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	s.must(t, "POST", "/groups", object{"name": "billing"}, nil)
	b := openBrowser(t, s)
	b.login()
	b.open("/groups")
	b.tabTo("[data-open=create]")
	b.do(chromedp.KeyEvent(kb.Enter), visible("dialog[open]"), chromedp.KeyEvent(kb.Escape))
	b.until(`document.activeElement.matches("[data-open=create]")`)
	b.do(chromedp.KeyEvent(kb.Enter), visible("dialog[open]"), chromedp.KeyEvent("canary"))
	b.tabTo("dialog[open] summary")
	b.do(chromedp.KeyEvent(kb.Enter), chromedp.KeyEvent(kb.Tab+"billing"+kb.Tab+kb.Tab+"5"))
	b.leave(func() { b.do(chromedp.KeyEvent(kb.Enter)) })
	b.find("#lanes", "5%")

	b.tabTo("[data-open=delete]")
	b.do(chromedp.KeyEvent(kb.Enter), visible("dialog[open] [data-confirm]"))
	b.tabTo("dialog[open] [data-confirm]")
	b.leave(func() { b.do(chromedp.KeyEvent("canary" + kb.Enter)) })
	b.find("#toast", "Group canary was deleted")
}

func TestDialogsOfASettingThatStopsSends(t *testing.T) {
	t.Parallel()
	s := startServer(t, nil)
	b := openBrowser(t, s)
	b.login()
	b.open("/brokers/broker-a?show=all&q=brokerPermission")
	b.dialog(`[data-open=change][data-from$="=brokerPermission"]`, "")
	b.set("value", "4")
	b.press("dialog[open] [type=submit]", "")
	b.plans("accepts no messages")
	b.typeName("brokerPermission")
	b.save()
	b.find(".changed", "4")

	b.dialog("[data-open=unset]", "")
	b.plans("returns to '6'")
	b.save()
	b.until(`!document.querySelector(".settings :is(.changed, [data-open=unset])")`)
}
