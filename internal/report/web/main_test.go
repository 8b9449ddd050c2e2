package web_test

import (
	"context"
	"os"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

const chromium = "/usr/bin/chromium"

// stopBrowser stops the browser, if startBrowser has started it.
var stopBrowser = func() {}

func TestMain(m *testing.M) {
	code := m.Run()
	stopBrowser()
	os.Exit(code)
}

// startBrowser starts the Chromium that all tests share. Each test has its own tab.
var startBrowser = sync.OnceValues(func() (context.Context, error) {
	profile, err := os.MkdirTemp("", "swarmdr-page")
	if err != nil {
		return nil, err
	}
	// Nothing listens at the proxy's address, so only requests to loopback succeed.
	options := append(
		chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chromium), chromedp.NoSandbox, chromedp.UserDataDir(profile),
		chromedp.ProxyServer("127.0.0.1:9"), chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-domain-reliability", true),
		chromedp.Env("TMPDIR="+profile), // Chromium leaves its socket there
	)
	ctx, end := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, quit := chromedp.NewContext(ctx)
	stopBrowser = func() {
		quit()
		end()
		os.RemoveAll(profile)
	}
	return ctx, chromedp.Do(ctx)
})

// browser returns the shared browser. It is available only in make e2e.
func browser(t *testing.T) context.Context {
	t.Helper()
	tier.Need(t, tier.E2E)
	if _, err := os.Stat(chromium); err != nil {
		tier.Missing(t, "a browser: make setup installs it")
	}
	ctx, err := startBrowser()
	if err != nil {
		t.Fatalf("start %s: %v", chromium, err)
	}
	return ctx
}
