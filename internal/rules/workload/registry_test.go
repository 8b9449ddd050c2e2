package workload

import "testing"

func TestOutsideRegistries(t *testing.T) {
	var p Policy
	if err := p.AddExclusion("registry:Harbor.example.com:8443"); err != nil {
		t.Fatal(err)
	}
	for image, want := range map[string]bool{
		"nginx":                       true,
		"ghcr.io/shop/web:1":          true,
		"eu-docker.pkg.dev/a/b/c":     true,
		"harbor.example.com:8443/web": true,
		"123456789012.dkr.ecr.eu-west-1.amazonaws.com/web": true,
		"ec2-203-0-113-7.compute-1.amazonaws.com/web":      false,
		"harbor.example.com/web":                           false,
		"ghcr.io.example.com/web":                          false,
		"registry.internal:5000/web":                       false,
		"sha256:0123456789ab":                              false,
	} {
		if got := p.NamesOutsideRegistry(image); got != want {
			t.Errorf("%s: got %v, want %v", image, got, want)
		}
	}
	for _, rule := range []string{"registry:https://example.com", "registry:example.com/shop", "registry:shop", "registry:"} {
		if p.AddExclusion(rule) == nil {
			t.Errorf("%s is accepted", rule)
		}
	}
}
