package s3test

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"slices"
	"testing"

	"github.com/minio/minio-go/v7/pkg/signer"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// User creates a user of a MinIO with only this policy, and returns a file with its keys.
func (s *Server) User(t testing.TB, policy string) string {
	t.Helper()
	name, secret := rand.Text()[:16], rand.Text()
	account := fmt.Sprintf(`{"secretKey": %q, "status": "enabled"}`, secret)
	s.admin(t, "add-user?accessKey="+name, s.encryptForAdmin(t, account))
	s.admin(t, "add-canned-policy?name="+name, []byte(policy))
	s.admin(t, "set-user-or-group-policy?isGroup=false&policyName="+name+"&userOrGroup="+name, nil)
	return WriteCredentials(t, name, secret)
}

func (s *Server) admin(t testing.TB, call string, body []byte) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, s.Endpoint+"/minio/admin/v3/"+call, bytes.NewReader(body))
	require.NoError(t, err)
	request.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body)))
	response, err := http.DefaultClient.Do(signer.SignV4(*request, s.AccessKey, s.SecretKey, "", "us-east-1"))
	require.NoError(t, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	if response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s: %s", call, response.Status, answer)
	}
}

// encryptForAdmin writes the format of EncryptData in minio/madmin-go, for a text that fits into one fragment.
func (s *Server) encryptForAdmin(t testing.TB, text string) []byte {
	t.Helper()
	const pbkdf2WithAES, lastFragment = 2, 0x80
	salt, nonce := []byte(rand.Text() + rand.Text())[:32], []byte(rand.Text())[:8]
	key, err := pbkdf2.Key(sha256.New, s.SecretKey, salt, 8192, 32)
	require.NoError(t, err)
	block, err := aes.NewCipher(key)
	require.NoError(t, err)
	gcm, err := cipher.NewGCM(block)
	require.NoError(t, err)
	nonceOf := func(fragment byte) []byte { return slices.Concat(nonce, []byte{fragment, 0, 0, 0}) }
	associated := gcm.Seal([]byte{lastFragment}, nonceOf(0), nil, nil)
	return gcm.Seal(slices.Concat(salt, []byte{pbkdf2WithAES}, nonce), nonceOf(1), []byte(text), associated)
}
