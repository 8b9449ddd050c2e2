package backup

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestBadRules(t *testing.T) {
	for want, c := range map[string]PolicyChange{
		"is not an exclusion":    {Exclude: []string{"db"}},
		"is not a valid pattern": {Exclude: []string{"files:*"}},
		"the host's system":      {Include: []string{"/etc/"}},
		"nor an absolute path":   {Include: []string{"srv/data"}},
		"no such label":          {Set: []string{"db:dumb=SECRET"}},
		"must be a duration":     {Set: []string{"db:pause.max=soon"}},
		"only pause.max":         {Set: []string{"*:dump=SECRET"}},
		"has the form":           {Set: []string{"dump=a:SECRET"}},
		"has no rule":            {Remove: []string{"db:dump=SECRET"}},
	} {
		if err := c.Apply(&workload.Policy{}); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%+v: got %v, want %q", c, err, want)
		}
	}
}
