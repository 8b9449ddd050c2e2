package snapshot

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"
)

// maxBlock is the maximum size of a zstd block in bytes (RFC 8878, 3.1.1.2.4).
const maxBlock = 128 << 10

// packer compresses into zstd frames. The encrypted log does not compress, so
// packer stores such blocks as they are, each in a frame of its own, which takes
// next to no time. Frames have no checksum because age authenticates the whole.
type packer struct {
	dst     io.Writer
	encoder *zstd.Encoder
	begun   bool // a frame of the encoder is open
}

func newPacker(dst io.Writer) (*packer, error) {
	e, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithEncoderCRC(false))
	if err != nil {
		return nil, fmt.Errorf("compress: %w", err)
	}
	return &packer{dst: dst, encoder: e}, nil
}

func (p *packer) Write(data []byte) (int, error) {
	written := 0
	for block := range slices.Chunk(data, maxBlock) {
		if err := p.write(block); err != nil {
			return written, err
		}
		written += len(block)
	}
	return written, nil
}

func (p *packer) write(block []byte) error {
	if incompressible(block) {
		if err := p.Close(); err != nil {
			return err
		}
		return p.store(block)
	}
	if !p.begun {
		p.encoder.Reset(p.dst)
		p.begun = true
	}
	_, err := p.encoder.Write(block)
	return err
}

// Close ends the open frame.
func (p *packer) Close() error {
	if !p.begun {
		return nil
	}
	p.begun = false
	return p.encoder.Close()
}

// The header of a frame with one raw block: magic number, a descriptor for "one
// segment, size in 4 bytes", the size, and the header of the last block, which
// is raw (RFC 8878, 3.1.1).
const (
	zstdMagic     = 0xFD2FB528
	singleSegment = 1<<7 | 1<<5
	lastRawBlock  = 1
)

func (p *packer) store(block []byte) error {
	size := uint32(len(block))
	head := binary.LittleEndian.AppendUint32(nil, zstdMagic)
	head = append(head, singleSegment)
	head = binary.LittleEndian.AppendUint32(head, size)
	blockHead := lastRawBlock | size<<3
	head = append(head, byte(blockHead), byte(blockHead>>8), byte(blockHead>>16))
	if _, err := p.dst.Write(head); err != nil {
		return err
	}
	_, err := p.dst.Write(block)
	return err
}

// sampleSize is in bytes. incompressible takes three samples of a block.
const sampleSize = 2048

// incompressible reports whether a block looks random at its start, middle and
// end: no byte value is much more frequent than the others.
func incompressible(block []byte) bool {
	last := len(block) - sampleSize
	if last < 2*sampleSize {
		return false
	}
	return random(block[:sampleSize]) && random(block[last/2:][:sampleSize]) && random(block[last:])
}

// random compares the sum of the squared byte frequencies with that of random
// bytes, n²/256 + n. It tolerates some clear fields of the log in between. With
// 6 bits of information in each byte the sum would be n²/64.
func random(sample []byte) bool {
	var count [256]int
	for _, b := range sample {
		count[b]++
	}
	sum := 0
	for _, n := range count {
		sum += n * n
	}
	n := len(sample)
	return sum < n*n/128+n
}
