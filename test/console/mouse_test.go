// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"context"
	"fmt"
	"time"

	"github.com/chromedp/chromedp"
)

// pressTime is how long a person holds a mouse button. Pages react to the beginning of a press meanwhile.
const pressTime = 100 * time.Millisecond

// aim is a script that returns the point at which an element can be pressed, or nothing. Its arguments are a selector
// and a text. If the element moves or is replaced during the press, the click has no effect, and window.missed stays true.
const aim = `((selector, text) => {
	const e = [...document.querySelectorAll(selector)].find(e => e.innerText.includes(text) && e.checkVisibility() && !e.disabled);
	if (!e || document.readyState !== "complete") return [];
	e.scrollIntoView({ block: "center", inline: "center", behavior: "instant" });
	const point = [...e.getClientRects()].map(r => [r.x + r.width / 2, r.y + r.height / 2]).find(p => e.contains(document.elementFromPoint(...p)));
	if (!point) return [];
	window.aiming?.abort();
	window.aiming = new AbortController();
	window.missed = true;
	window.addEventListener("click", event => {
		window.missed = !e.contains(event.target);
		if (!window.missed) return;
		event.preventDefault();
		event.stopPropagation();
	}, { capture: true, once: true, signal: window.aiming.signal });
	return point;
})(%q, %q)`

// pressOn presses the mouse on the visible element with a selector that contains a text. It waits for that element.
func pressOn(selector, text string) step {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			point, err := chromedp.Evaluate[[]float64](fmt.Sprintf(aim, selector, text))(ctx, t)
			if err != nil || len(point) == 0 { // A page may be loading.
				continue
			}
			once := chromedp.ClickCount(1)
			_, err = chromedp.Steps(
				chromedp.MouseEvent(chromedp.MousePressed, point[0], point[1], chromedp.ButtonLeft, once),
				chromedp.Sleep(pressTime),
				chromedp.MouseEvent(chromedp.MouseReleased, point[0], point[1], chromedp.ButtonLeft, once),
			)(ctx, t)
			if err != nil {
				return err
			}
			// An error means that the click has led to another page.
			if missed, err := chromedp.Evaluate[bool](`window.missed === true`)(ctx, t); err != nil || !missed {
				return nil
			}
		}
		return fmt.Errorf("cannot press %s with the text %q: %w", selector, text, ctx.Err())
	})
}
