package packaging

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// relativeLink matches the path of a Markdown link, and the character after it.
var relativeLink = regexp.MustCompile(`\]\(([^)\s#:]+)([)#])`)

// readLinked reads files of the checkout, and every file that they link to. places maps paths in the
// checkout to paths in the package, and links are rewritten accordingly.
func (r *Release) readLinked(places map[string]string, files map[string][]byte) error {
	for queue := slices.Sorted(maps.Keys(places)); len(queue) > 0; queue = queue[1:] {
		source := queue[0]
		data, err := os.ReadFile(filepath.Join(r.Source, source))
		if err != nil {
			return fmt.Errorf("stage: %w", err)
		}
		if strings.HasSuffix(source, ".md") {
			data = relativeLink.ReplaceAllFunc(data, func(link []byte) []byte {
				parts := relativeLink.FindSubmatch(link)
				target := r.linkedFile(filepath.Join(filepath.Dir(source), string(parts[1])))
				if places[target] == "" {
					places[target], queue = filepath.Join(docDir, "source", target), append(queue, target)
				}
				path, _ := filepath.Rel(filepath.Dir(places[source]), places[target]) // both are relative
				return fmt.Appendf(nil, "](%s%s", path, parts[2])
			})
		}
		files[places[source]] = data
	}
	return nil
}

// linkedFile returns the README of a directory, and any other path as it is.
func (r *Release) linkedFile(path string) string {
	if info, err := os.Stat(filepath.Join(r.Source, path)); err == nil && info.IsDir() {
		return filepath.Join(path, "README.md")
	}
	return path
}
