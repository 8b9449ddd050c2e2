package web

import (
	"bytes"
	"html/template"
	"net/http"
	"strings"

	"github.com/russross/blackfriday/v2"
)

// RunbookPattern is where the status page expects RunbookHandler, for an http.ServeMux.
const RunbookPattern = "GET /runbooks/{name}"

// RunbookHandler shows the runbooks that the status page links to. read returns one as
// Markdown, or an error if there is none of that name. It is called concurrently.
func RunbookHandler(read func(name string) (string, error)) http.Handler {
	t := template.Must(template.ParseFS(templates, "runbook.html"))
	policy := policy()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		setSecurityHeaders(w.Header(), policy)
		name := strings.TrimSuffix(r.PathValue("name"), ".md")
		markdown, err := read(name)
		if err != nil {
			http.Error(w, "No such runbook. Run `swarmdr runbook` for the list.", http.StatusNotFound)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		// The write fails only if the client has disconnected.
		_ = t.Execute(w, map[string]any{"Name": name, "Style": template.CSS(style), "Body": renderMarkdown(markdown)})
	})
}

// renderMarkdown drops HTML and images. Links to documents that the agent does not serve
// become text.
func renderMarkdown(markdown string) template.HTML {
	const extensions = blackfriday.NoIntraEmphasis | blackfriday.Tables | blackfriday.FencedCode | blackfriday.SpaceHeadings | blackfriday.AutoHeadingIDs
	renderer := blackfriday.NewHTMLRenderer(blackfriday.HTMLRendererParameters{Flags: blackfriday.SkipHTML | blackfriday.SkipImages})
	var b bytes.Buffer
	blackfriday.New(blackfriday.WithExtensions(extensions)).Parse([]byte(markdown)).Walk(func(n *blackfriday.Node, entering bool) blackfriday.WalkStatus {
		if n.Type == blackfriday.Link && !isReachable(string(n.Destination)) {
			return blackfriday.GoToNext
		}
		return renderer.RenderNode(&b, n, entering)
	})
	return template.HTML(b.String())
}

func isReachable(link string) bool {
	return strings.HasPrefix(link, "https://") || (!strings.ContainsAny(link, `/\:&`) && !strings.HasPrefix(link, "README"))
}
