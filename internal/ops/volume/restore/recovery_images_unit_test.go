package restore

import "testing"

func TestRestoredName(t *testing.T) {
	for image, repository := range map[string]string{
		"app": "app", "app:1": "app", "host:5000/app": "host:5000/app", "host:5000/team/app:1": "host:5000/team/app",
	} {
		if got := restoredName(image + "@sha256:0123456789abcdef"); got != repository+":restored-0123456789ab" {
			t.Errorf("%s becomes %s", image, got)
		}
	}
}
