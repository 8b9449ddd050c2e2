package web_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/docs/runbooks"
	"github.com/swarmdr/swarmdr/internal/report/web"
)

func getRunbook(name, appended string) *httptest.ResponseRecorder {
	mux, w := http.NewServeMux(), httptest.NewRecorder()
	mux.Handle(web.RunbookPattern, web.RunbookHandler(func(name string) (string, error) {
		r, err := runbooks.Read(name)
		return r.Text + appended, err
	}))
	mux.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/runbooks/"+name, nil))
	return w
}

func TestRunbooksAreBuiltIn(t *testing.T) {
	if _, body := get(t, seven()); !strings.Contains(body, `href="runbooks/disk-full"`) {
		t.Error("the page does not link to its own runbook")
	}
	for _, name := range runbooks.Names() {
		r, _ := runbooks.Read(name)
		body := getRunbook(name+".md", "").Body.String() // as they link to each other
		if got, want := strings.Count(body, "<pre>"), strings.Count(r.Text, "```")/2; got != want {
			t.Errorf("%s: %d blocks of commands, want %d", name, got, want)
		}
		if got, want := strings.Count(body, "<h2"), strings.Count(r.Text, "\n## "); got != want {
			t.Errorf("%s: %d sections, want %d", name, got, want)
		}
	}
	if code := getRunbook("none", "").Code; code != http.StatusNotFound {
		t.Errorf("an unknown runbook: %d", code)
	}
}

func TestRunbookHoldsOnlyText(t *testing.T) {
	body := getRunbook("disk-full", "\n<script>a</script> ![b](c) [d](javascript:e) `<img>`\n").Body.String()
	for _, bad := range []string{"<script", "<img", "javascript:"} {
		if strings.Contains(body, bad) {
			t.Errorf("the page holds %s", bad)
		}
	}
}
