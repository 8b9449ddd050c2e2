package web_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

// back simulates the user's return to the page.
const back = `document.dispatchEvent(new Event("visibilitychange"))`

func (b *tab) await(expression string) {
	b.t.Helper()
	if _, err := chromedp.Run(b, chromedp.Poll[chromedp.Void](expression, chromedp.WithPollingTimeout(time.Minute))); err != nil {
		b.t.Fatalf("await %s: %v", expression, err)
	}
}

func TestStaysFresh(t *testing.T) {
	var now atomic.Pointer[health.Report]
	now.Store(three())
	s, b := serve(t, now.Load), newTab(t)
	b.do(chromedp.Navigate(s.URL))
	b.do(chromedp.Evaluate[chromedp.Void](`document.querySelector("nav li:nth-child(3) a").focus()`))

	now.Store(lost())
	b.do(chromedp.Evaluate[chromedp.Void](back))
	b.await(`document.querySelector("h1").textContent.includes("This manager cannot reach a quorum")`)
	if !ask[bool](b, `document.title.startsWith("critical: ") && !!document.querySelector("section.verdict.critical")`) {
		t.Error("the verdict was read again in part")
	}
	if at := ask[string](b, `document.activeElement.textContent`); at != "Managers" {
		t.Errorf("the focus went to %q", at)
	}
	b.wantQuiet(s.URL, false)
}

func TestShowsUnreachableAgent(t *testing.T) {
	r := three()
	s, b := serve(t, func() *health.Report { return r }), newTab(t)
	b.do(chromedp.EmulateViewport(360, 740), chromedp.Navigate(s.URL))
	if ask[bool](b, `document.getElementById("lost").checkVisibility()`) {
		t.Error("the notice appears too early")
	}
	s.Close()
	b.do(chromedp.Evaluate[chromedp.Void](back))
	b.await(`document.getElementById("lost").checkVisibility()`)
	b.checkLayout("gone")
	if text := ask[string](b, `document.getElementById("lost").innerText`); len(text) < 60 {
		t.Errorf("the page shows %q", text)
	}
}

func TestRefreshCanBePaused(t *testing.T) {
	var asked atomic.Int32
	r := three()
	s, b := serve(t, func() *health.Report { asked.Add(1); return r }), newTab(t)
	b.do(chromedp.Navigate(s.URL), chromedp.Click("#again input"))
	before := asked.Load()
	b.do(chromedp.Evaluate[chromedp.Void](back))
	b.do(chromedp.Click("#again input"), chromedp.Evaluate[chromedp.Void](back))
	b.await(`performance.getEntriesByType("resource").length === 1`)
	if n := asked.Load() - before; n != 1 {
		t.Errorf("read %d times, want once", n)
	}
}
