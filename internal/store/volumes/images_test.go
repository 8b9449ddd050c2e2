package volumes

import "testing"

func TestImageCaution(t *testing.T) {
	b := &Backup{}
	b.Image = &Image{Name: "web:1", Fingerprint: "a"}
	for name, c := range map[string]struct {
		image, fingerprint string
		warns              bool
	}{
		"the same image":             {image: "web:1", fingerprint: "a"},
		"another name for the image": {image: "web:latest", fingerprint: "a"},
		"another image":              {image: "web:2", warns: true},
		"a moved tag":                {image: "web:1", fingerprint: "b", warns: true},
		"a volume without a service": {},
	} {
		if got := b.ImageCaution(c.image, c.fingerprint); (got != "") != c.warns {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
