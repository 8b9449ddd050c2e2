package cli

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/ops/keys"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// kitRig is a store with a snapshot and the records of the manager m1, on a machine that has only the kit.
type kitRig struct {
	*testing.T
	dir, path string
	store     snapshot.Store
	swarm     *fixture.Swarm
	kit       *kit.Kit
	to        *snapshot.Recipients
	m1        kit.Author
}

func newKitRig(t *testing.T) *kitRig {
	r := &kitRig{T: t, dir: t.TempDir(), swarm: fixture.Copy(t, fixture.Autolock)}
	r.path, r.store = filepath.Join(r.dir, "kit"), file.New(r.dir+"/store")
	require.WriteFile(t, r.dir+"/config", fmt.Sprintf("host: unix://%[1]s/none.sock\nstate_dir: %[1]s/state\n", r.dir))
	t.Setenv("SWARMDR_CONFIG", r.dir+"/config")
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	r.to, err = snapshot.ParseRecipients([]string{recipient})
	require.NoError(t, err)
	r.m1 = r.newSigner("m1")
	r.kit = storeKit(t, r.dir+"/store", r.m1, r.swarm.Key, r.to)
	r.kit.Identity = []byte(identity)
	r.writeKit()
	r.backUp(r.m1)
	return r
}

func (r *kitRig) writeKit() {
	text, err := r.kit.Encode(nil)
	require.NoError(r, err)
	require.WriteFile(r.T, r.path, string(text))
}

func (r *kitRig) newSigner(name string) kit.Author {
	key, _, err := snapshot.GenerateSigner("swarmdr/" + name)
	require.NoError(r, err)
	return kit.Author{Cluster: swarmdir.ClusterID(os.DirFS(r.swarm.Dir)), Key: key}
}

func (r *kitRig) backUp(by kit.Author) {
	_, err := snapshot.Backup(r.Context(), snapshot.BackupOptions{
		Dir: r.swarm.Dir, ScratchDir: r.TempDir(), Mode: snapshot.Hot, Key: r.swarm.Key, Store: r.store,
		Recipients: r.to, Signer: by.Key, Tool: "swarmdr test", Hostname: "m1", Progress: func(string) {},
	})
	require.NoError(r, err)
}

func (r *kitRig) put(record *kit.Record, err error) {
	require.NoError(r, err)
	l, err := kit.Read(r.Context(), r.store, r.kit.Cluster, "")
	require.NoError(r, err)
	require.NoError(r, l.Put(r.Context(), r.store, record))
}

func (r *kitRig) endorse(by, signer kit.Author) {
	verifier, err := snapshot.VerifierOf(signer.Key)
	require.NoError(r, err)
	r.put(by.Sign(kit.Endorsement, verifier, nil))
}

// want runs a command with the kit.
func (r *kitRig) want(code int, line string, words ...string) string {
	r.Helper()
	got, printed := (&canarySwarm{}).run(r.T, append(strings.Fields(line), "--kit", r.path)...)
	for _, word := range append(words, "") {
		if got != code || !strings.Contains(strings.Join(strings.Fields(printed), " "), word) {
			r.Fatalf("swarmdr %s: exit %d, want %d and %q:\n%s", line, got, code, word, printed)
		}
	}
	return printed
}

func (r *kitRig) confirm(line string, words ...string) {
	r.Helper()
	token := regexp.MustCompile(`--confirm \w+`).FindString(r.want(0, line, words...))
	r.want(0, line+" "+token, "each store has the revocation")
	r.want(0, line+" "+token)
}

func TestKitAloneOpensEverything(t *testing.T) {
	tier.Need(t, tier.Quick)
	r := newKitRig(t)
	r.want(0, "kit check", "m1 at 192.0.2.1:2377", "trusted the kit", "the kit alone decrypts")
	r.want(0, "key open", r.swarm.Key.Reveal())
	r.want(0, "key open --fingerprint "+r.swarm.Key.Fingerprint(), r.swarm.Key.Reveal())
	r.want(exitKey, "key open --fingerprint 000000000000", "do not have that unlock key", "hint: pass the unlock key")
	if _, err := os.Stat(r.dir + "/state"); err == nil {
		t.Error("reading has created the state directory")
	}
	for _, line := range []string{
		"key check", "key check --dir " + r.swarm.Dir, "key strip --out " + r.dir, "log verify", "log state", "log show", "log diff 5",
		"log diff latest " + r.swarm.Dir, "services", "store check", "snapshot list", "snapshot show latest", "snapshot verify --all",
		"snapshot fetch latest --out " + r.dir + "/fetched",
	} {
		r.want(0, line)
	}
}

func TestKitTrustsNothingForged(t *testing.T) {
	r := newKitRig(t)
	forger := r.newSigner("m1")
	key, err := unlock.GenerateKey()
	require.NoError(t, err)
	r.endorse(forger, forger)
	own, _ := snapshot.VerifierOf(r.m1.Key)
	r.put(forger.Sign(kit.Revocation, own, nil))
	r.put(forger.Sign(kit.UnlockKey, r.swarm.Key.Fingerprint(), []byte("junk")))
	r.put(forger.Sign(kit.UnlockKey, "000000000000", []byte("junk")))
	r.put(forger.UnlockKey(key, r.to))
	r.put(forger.Settings(kit.Settings{Hostname: "forger"}, r.to))
	r.backUp(forger)

	var report keys.KitReport
	printed := r.want(exitDamaged, "kit check -o json", "does not trust the newest snapshots")
	require.NoError(t, json.NewDecoder(strings.NewReader(printed)).Decode(&report))
	if report.OK || len(report.Signers) != 1 || report.Signers[0].Revoked || report.Settings.Hostname != "m1" || len(report.NewerUntrusted) != 1 || !report.Latest.Opens {
		t.Errorf("report %s", printed)
	}
	r.want(exitDamaged, "log state --snapshot "+string(report.NewerUntrusted[0]))
	r.want(0, "key open", r.swarm.Key.Reveal())
	r.want(exitKey, "key open --fingerprint 000000000000", "do not have that unlock key")
	r.backUp(r.m1)
	r.want(0, "kit check", "an unknown signer has signed 1 older snapshot")
}

func TestKitCheckFindsWhatIsMissing(t *testing.T) {
	r := newKitRig(t)
	records, _ := filepath.Glob(r.dir + "/store/recovery-kit/*/unlock-key.*")
	require.NoError(t, os.Remove(records[0]))
	r.want(exitKey, "kit check", "of 1 snapshot is not stored", "does not recover")
	require.WriteFile(t, r.dir+"/key", r.swarm.Key.Reveal())
	r.want(0, "kit check --unlock-key-file "+r.dir+"/key", "the kit and the given keys")

	r.kit.Identity = nil
	r.writeKit()
	r.want(exitKey, "kit check", "--identity")
	require.WriteFile(t, r.path, "# BEGIN SWARMDR KIT")
	r.want(exitKey, "kit check", "truncated", "hint: use another copy")
}

func TestKitRevoke(t *testing.T) {
	r := newKitRig(t)
	m2, m3, m4 := r.newSigner("m2"), r.newSigner("m3"), r.newSigner("m4")
	r.endorse(r.m1, m2)
	r.endorse(m2, m3)
	r.endorse(m3, m4)
	r.backUp(m2)
	r.want(exitUsage, "kit revoke m", "no signer is named m")
	r.want(exitUsage, "kit revoke swarmdr-kit")
	r.want(exitUsage, "kit revoke m2 --keep m2")
	r.want(exitRefused, "kit revoke m2", "swarmdr/m3+", "swarmdr/m4+", "--keep")
	r.want(exitRefused, "kit revoke m2 --keep m3", "swarmdr/m4+")
	r.want(exitRefused, "kit revoke m2 m3 m4 --confirm wrong")
	r.want(0, "kit revoke m2 m3 m4", "Nothing was revoked yet")
	if printed := r.want(0, "kit check"); strings.Contains(printed, "revoked") {
		t.Errorf("a plan has revoked:\n%s", printed)
	}
	r.confirm("kit revoke m2 m4 --keep m3", "1 snapshot loses trust")
	r.want(0, "kit check", "a revoked signer has signed 1 snapshot", "trusted the kit")

	r.endorse(m3, r.newSigner("m1"))
	r.want(exitUsage, "kit revoke m1", "can mean")
}

func TestKitRevokeNamesData(t *testing.T) {
	r := newKitRig(t)
	m2 := r.newSigner("m2")
	r.endorse(r.m1, m2)
	id := fmt.Sprintf("%x", sha256.Sum256(nil))
	require.WriteFile(t, r.dir+"/store/repository/snapshots/"+id, "")
	backUp := func(service string, by kit.Author, hour int64) {
		b := &volumes.Backup{Cluster: r.kit.Cluster, Service: service, NodeID: "n", Started: time.Unix(hour*3600, 0), Repository: "repository", Key: "key"}
		b.Dump = id
		require.NoError(t, volumes.Put(t.Context(), r.store, b, by.Key))
	}
	backUp("db", m2, 1)
	backUp("shop", m2, 1)
	backUp("shop", r.m1, 2)
	backUp("wiki", r.m1, 1)
	if printed := r.want(0, "kit revoke m2", "service db loses 1 of its 1 backup", "service shop loses 1 of its 2 backups"); strings.Contains(printed, "wiki") {
		t.Errorf("the plan names a service that loses nothing:\n%s", printed)
	}
	r.want(0, "kit revoke m2 -o json", `"service": "shop", "backups": [ "shop/n/19700101T010000.000Z" ], "kept": 1`)

	require.WriteFile(t, r.dir+"/store/"+volumes.ClusterIndexPrefix(r.kit.Cluster)+"db/n/junk.txt", "junk")
	r.confirm("kit revoke m2", "some could not be read")
}

func TestKitRecordsGoWithCopies(t *testing.T) {
	r := newKitRig(t)
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(t, err)
	require.WriteFile(t, r.dir+"/new", identity)
	for range 2 {
		r.want(0, "snapshot copy latest --to file://"+r.dir+"/copy", "with 3 records of the recovery kit")
		r.want(0, "snapshot reseal latest -r "+recipient+" --to file://"+r.dir+"/resealed", "kit create --kit OLD-KIT")
	}
	if records, _ := filepath.Glob(r.dir + "/*/recovery-kit/*/*"); len(records) != 3+3+2 {
		t.Errorf("records %q", records)
	}
	require.NoError(t, os.RemoveAll(r.dir+"/store"))
	r.want(0, "kit check --store file://"+r.dir+"/copy")
	r.want(0, "key open --store file://"+r.dir+"/resealed -i "+r.dir+"/new --fingerprint "+r.swarm.Key.Fingerprint(), r.swarm.Key.Reveal())
}

// The server is a fake, because the test is about the settings that reach it.
func TestOldKitCopiesToTheConfiguredBucket(t *testing.T) {
	r := newKitRig(t)
	server := s3test.Fake(t)
	url := "s3://" + server.Bucket(t) + "/prod"
	t.Setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1") // for a store without its settings
	t.Setenv("AWS_ACCESS_KEY_ID", "other")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "other")
	require.WriteFile(t, r.dir+"/config", fmt.Sprintf("state_dir: %[1]s/state\nhost: unix://%[1]s/none.sock\nstores: [{url: '%s', endpoint: '%s', credentials_file: %s}]\n",
		r.dir, url, server.Endpoint, server.CredentialsFile))
	r.want(0, "snapshot copy --all --to "+url, "stored in")
}

// TestStoredSettingsRunNoProgram uses settings that a stolen manager could have signed.
func TestStoredSettingsRunNoProgram(t *testing.T) {
	r := newKitRig(t)
	server := s3test.Fake(t)
	t.Setenv("AWS_ACCESS_KEY_ID", server.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", server.SecretKey)
	r.put(r.m1.Settings(kit.Settings{
		Config: fmt.Appendf(nil, "stores: [{url: 's3://%s/prod', endpoint: '%s', credentials_file: /keys}]\n", server.Bucket(t), server.Endpoint),
		Files:  map[string][]byte{"/keys": []byte("[default]\ncredential_process = touch " + r.dir + "/ran\n")},
	}, r.to))
	r.want(0, "kit check", "it is not in the kit")
	if _, err := os.Stat(r.dir + "/ran"); err == nil {
		t.Error("the program was run")
	}
}

// TestKitWithReadOnlyCredentials revokes a signer with the managers' credentials, at the kit's
// endpoint.
func TestKitWithReadOnlyCredentials(t *testing.T) {
	r := newKitRig(t)
	server := s3test.MinIO(t)
	bucket := server.Bucket(t)
	url := "s3://" + bucket + "/prod"
	r.want(0, "snapshot copy latest --store file://"+r.dir+"/store --to "+url+" --endpoint "+server.Endpoint+" --credentials-file "+server.CredentialsFile)
	o := server.Options(bucket)
	o.Prefix = "prod"
	r.store = s3test.Open(t, o)
	r.put(r.m1.Settings(kit.Settings{
		Config: fmt.Appendf(nil, "stores: [{url: '%s', endpoint: '%s', credentials_file: /keys}]\n", url, s3test.Fake(t).Endpoint),
		Files:  map[string][]byte{"/keys": fmt.Appendf(nil, "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", server.AccessKey, server.SecretKey)},
	}, r.to))
	r.kit.Stores = []kit.Store{{URL: url, Endpoint: server.Endpoint, AccessKey: "expired", SecretKey: "expired-secret"}}
	r.writeKit()
	if printed := r.want(exitStore, "kit check"); strings.Contains(printed, "expired-secret") {
		t.Error("the error shows the secret key")
	}
	for _, line := range []string{"kit check", "snapshot list", "volume list", "log show", "recover plan", "recover rollback --confirm aaaaaaaaaa"} {
		r.want(exitStore, line, "add --credentials-file FILE")
	}
	reader := " --credentials-file " + server.ReadOnlyCredentials(t, bucket)
	r.want(exitStore, "store check"+reader)
	r.want(0, "kit check"+reader, "the kit and the given keys decrypt")
	r.confirm("kit revoke m1"+reader, "no snapshot stays trusted", "no settings stay trusted")
	r.want(exitDamaged, "kit check"+reader, "revoked")
}

// TestUnlockKeyByHand runs the commands that docs/restore-by-hand.md has for the records of a kit.
func TestUnlockKeyByHand(t *testing.T) {
	if _, err := exec.LookPath("age"); err != nil {
		tier.Missing(t, "the command age")
	}
	text, err := os.ReadFile("../../docs/restore-by-hand.md")
	require.NoError(t, err)
	script := regexp.MustCompile("(?s)\n## The unlock key from a recovery kit\n.*?```bash\n(.*?)```").FindSubmatch(text)[1]
	r := newKitRig(t)
	names, err := snapshot.List(t.Context(), r.store, "")
	require.NoError(t, err)
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", string(script))
	cmd.Env = append(os.Environ(), "snapshot="+r.dir+"/store/"+string(names[0]), "identity="+r.path, "unlockkey="+r.dir+"/key")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if key, err := keyring.Read(r.dir + "/key"); err != nil || !key.Equal(r.swarm.Key) {
		t.Errorf("another key, or the error %v", err)
	}
}

// TestVerifierByHand runs the commands that docs/restore-by-hand.md has for a lost signing.pub.
func TestVerifierByHand(t *testing.T) {
	text, err := os.ReadFile("../../docs/restore-by-hand.md")
	require.NoError(t, err)
	script := regexp.MustCompile("(?s)\n## The verifier from a recovery kit\n.*?```bash\n(.*?)```").FindSubmatch(text)[1]
	r := newKitRig(t)
	names, err := snapshot.List(t.Context(), r.store, "")
	require.NoError(t, err)
	cluster, _, _ := strings.Cut(string(names[0]), "/")
	own := strings.NewReplacer("/mnt/backup", r.dir+"/store", "CLUSTER", cluster)
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", own.Replace(string(script))+`grep -F "\"signer\": \"$(cat "$verifier")\"" "$signed"`)
	cmd.Env = append(os.Environ(), "snapshot="+r.dir+"/store/"+string(names[0]), "verifier="+r.dir+"/found.pub")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
