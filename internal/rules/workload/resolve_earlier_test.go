package workload

import "testing"

func TestLabelThatOnlyAnEarlierReleaseAccepts(t *testing.T) {
	labels := map[string]string{BackupLabel: "true", ExcludeLabel: "./cache", PauseLabel: "true"}
	s := Service{Name: "app", Labels: labels, Mounts: []Mount{{Type: Volume, Source: "uploads", Target: "/up"}}}
	d := Resolve(s, Policy{Exclude: []string{"files:uploads"}}, &Recorded{Settings: labels, ExcludeFiles: []string{"./cache"}})
	if d.Action != BackUp || d.Err == nil || d.Policy.Method != Pause || len(d.Policy.ExcludeFiles) > 0 {
		t.Errorf("got %+v with the policy %+v", d, d.Policy)
	}
}
