package host

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/schedules"
)

func TestParseCronFile(t *testing.T) {
	shipped := []CronJob{
		{Times: "7,22,37,52 * * * *", Command: "backup --mode hot --lock-wait 10m --quiet"},
		{Times: "25 */6 * * *", Command: "volume backup"},
		{Times: "10 5 * * *", Command: "snapshot verify --all --sample 10% --mark"},
		{Times: "10 6 * * *", Command: "snapshot expire --delete"},
		{Times: "55 * * * *", Command: "status --repeat-after 24h"},
	}
	for name, c := range map[string]struct {
		text string
		want []CronJob
	}{
		"shipped":               {schedules.Cron, shipped},
		"missing":               {"", nil},
		"without status":        {strings.Replace(schedules.Cron, "\n55 ", "\n#55 ", 1), nil},
		"another configuration": {strings.Replace(schedules.Cron, "=/etc/swarmdr/", "=/srv/", 1), nil},
		"typed": {
			"SWARMDR_CONFIG = '/etc/swarmdr//config.yaml'\n @daily\troot\tnice /opt/swarmdr/swarmdr  volume  backup>/dev/null\n0 * * * mon root chronic swarmdr status # mail\n",
			[]CronJob{{Times: "@daily", Command: "volume backup"}, {Times: "0 * * * mon", Command: "status"}},
		},
	} {
		if got := parseCronFile(c.text, config.DefaultPath); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
