package lab

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/moby/moby/client"
)

// TaskImage is an image on every node of a lab. It contains one static
// executable, swarmdr itself, which runs `swarmdr lab task` until it is stopped.
const TaskImage = "swarmdr/task:1"

const tarBlock = 512

func (n *Node) importImage(ctx context.Context) error {
	exe, err := os.Open(cmp.Or(n.lab.state.TaskProgram, n.lab.state.Swarmdr))
	if err != nil {
		return fmt.Errorf("open executable: %v", err)
	}
	defer exe.Close()
	archive, err := taskArchive(exe)
	if err != nil {
		return err
	}
	err = n.withClient(func(c *client.Client) error { return importArchive(ctx, c, archive) })
	if err != nil {
		return fmt.Errorf("import task image on %s: %v", n.Name, err)
	}
	return nil
}

func importArchive(ctx context.Context, c *client.Client, archive io.Reader) error {
	res, err := c.ImageImport(ctx, client.ImageImportSource{Source: archive, SourceName: "-"}, TaskImage,
		client.ImageImportOptions{Changes: []string{`ENTRYPOINT ["/swarmdr","lab","task"]`}})
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, res)
	return errors.Join(err, res.Close())
}

// taskArchive returns a tar with one file: its header, the file, padding to a
// full block, and two empty blocks. Only the header is in memory.
func taskArchive(exe *os.File) (io.Reader, error) {
	info, err := exe.Stat()
	if err != nil {
		return nil, fmt.Errorf("read executable: %v", err)
	}
	header := &bytes.Buffer{}
	err = tar.NewWriter(header).WriteHeader(&tar.Header{
		Name: "swarmdr", Mode: 0o755, Size: info.Size(), Format: tar.FormatUSTAR,
	})
	if err != nil {
		return nil, fmt.Errorf("write image header: %v", err)
	}
	padding := (tarBlock - info.Size()%tarBlock) % tarBlock
	tail := bytes.NewReader(make([]byte, padding+2*tarBlock))
	return io.MultiReader(header, io.LimitReader(exe, info.Size()), tail), nil
}

// checkStatic refuses an executable that cannot run alone in an image, because
// one of its program headers names a loader (elf(5)). Package debug/elf could do
// this too, but would make swarmdr 147 kB larger.
func checkStatic(path string) error {
	exe, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("open executable: %v", err)
	}
	defer exe.Close()
	const headerSize, interpreter = 64, 3
	header := make([]byte, headerSize)
	if _, err := io.ReadFull(exe, header); err != nil || !bytes.HasPrefix(header, []byte("\x7fELF\x02\x01")) {
		return fmt.Errorf("%s is not a 64-bit Linux executable", path)
	}
	little := binary.LittleEndian
	at := int64(little.Uint64(header[32:]))
	size := int64(little.Uint16(header[54:]))
	count := int64(little.Uint16(header[56:]))
	for i := range count {
		kind := make([]byte, 4)
		if _, err := exe.ReadAt(kind, at+i*size); err != nil {
			return fmt.Errorf("read executable %s: %v", path, err)
		}
		if little.Uint32(kind) == interpreter {
			return fmt.Errorf("%w: %s", ErrNotStatic, path)
		}
	}
	return nil
}
