package snapshot

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"pgregory.net/rapid"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func noise(n int) []byte {
	b := make([]byte, n)
	r := rand.NewChaCha8([32]byte{1})
	_, _ = r.Read(b)
	return b
}

func pack(t rapid.TB, pieces ...[]byte) []byte {
	t.Helper()
	var out bytes.Buffer
	p, err := newPacker(&out)
	if err != nil {
		t.Fatal(err)
	}
	for _, piece := range pieces {
		if n, err := p.Write(piece); n != len(piece) || err != nil {
			t.Fatalf("%d of %d, %v", n, len(piece), err)
		}
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func unpack(t rapid.TB, packed []byte) []byte {
	t.Helper()
	d, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	got, err := io.ReadAll(d)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestPackAndUnpack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var pieces [][]byte
		for range rapid.IntRange(0, 6).Draw(t, "pieces") {
			size := rapid.SampledFrom([]int{0, 1, 512, 3*sampleSize - 1, 3 * sampleSize, maxBlock - 1, maxBlock, maxBlock + 1, 3*maxBlock + 7}).Draw(t, "size")
			piece := noise(size)
			if rapid.Bool().Draw(t, "plain") {
				piece = bytes.Repeat([]byte("plain "), size/6+1)[:size]
			}
			pieces = append(pieces, piece)
		}
		if got := unpack(t, pack(t, pieces...)); !bytes.Equal(got, slices.Concat(pieces...)) {
			t.Fatalf("%d bytes came back of %d", len(got), len(slices.Concat(pieces...)))
		}
	})
}

// Debian's zstd reads mixed frames.
func TestPackIsZstd(t *testing.T) {
	tier.NeedCommands(t, "zstd")
	text := []byte(strings.Repeat("text ", 50_000))
	random := noise(1 << 20)
	c := exec.Command("zstd", "-dc")
	c.Stdin = bytes.NewReader(pack(t, text, random, text))
	got, err := c.Output()
	if err != nil || !bytes.Equal(got, slices.Concat(text, random, text)) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

func TestPackedSize(t *testing.T) {
	text := bytes.Repeat([]byte("a service and its tasks\n"), 50_000)
	for name, c := range map[string]struct {
		data  []byte
		limit int
	}{
		"text":                {text, len(text) / 100},
		"zeros":               {make([]byte, 1<<20), 1000},
		"noise":               {noise(8 << 20), 8<<20 + 8*12*8},
		"base64 of noise":     {bytes.Map(func(r rune) rune { return 'A' + r%64 }, noise(1<<20)), 1 << 20},
		"zeros between noise": {slices.Concat(noise(8<<10), make([]byte, 48<<10), noise(8<<10), make([]byte, 64<<10)), 17 << 10},
	} {
		if n := len(pack(t, c.data)); n > c.limit {
			t.Errorf("%s: %d of %d bytes, more than %d", name, n, len(c.data), c.limit)
		}
	}
}

type fullAfter int

func (f *fullAfter) Write(p []byte) (int, error) {
	if *f -= fullAfter(len(p)); *f < 0 {
		return 0, io.ErrShortWrite
	}
	return len(p), nil
}

func TestPackToAFullDisk(t *testing.T) {
	data := slices.Concat(make([]byte, 1<<20), noise(1<<20), make([]byte, 1<<20))
	whole := len(pack(t, data))
	for space := 0; space < whole; space += whole/50 + 1 {
		left := fullAfter(space)
		p, err := newPacker(&left)
		if err != nil {
			t.Fatal(err)
		}
		_, err = p.Write(data)
		if err := errors.Join(err, p.Close()); !errors.Is(err, io.ErrShortWrite) {
			t.Errorf("space for %d: %v", space, err)
		}
	}
}
