package snapshot

import "slices"

// CheckEncryptedTo runs checkEncryptedTo on data that arrives in pieces of step bytes.
func CheckEncryptedTo(data []byte, step int, to *Recipients) error {
	got := newDigest()
	for part := range slices.Chunk(data, step) {
		if _, err := got.Write(part); err != nil {
			return err
		}
	}
	return checkEncryptedTo(got, to)
}
