package restic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
)

// SELinuxLabel is the extended attribute that every file has on a host with SELinux.
const SELinuxLabel = "security.selinux"

// Restore writes a snapshot below dir, with the absolute paths that it was taken from. If only is not
// empty, it writes just those paths. With verify, restic reads the files back. Like Dump, it needs only
// read access to the store.
//
// A file without an SELinux label in the snapshot keeps the label that it inherits from dir. Since 0.17, restic
// tries to remove that label, which SELinux forbids. Excluding the attribute from the start would drop the
// labels of the snapshots that have them.
func (r *Repository) Restore(ctx context.Context, id string, only []string, dir string, verify bool) error {
	common := []string{"restore", "--no-lock", "--target", dir}
	for _, path := range only {
		common = append(common, "--include", Literal(path))
	}
	if r.Program.RestoresSparse() {
		common = append(common, "--sparse")
	}
	args := func(flags ...string) []string { return slices.Concat(common, flags, []string{"--", id}) }
	keptLabels, err := r.restore(ctx, args("--quiet", fmt.Sprint("--verify=", verify)), !verify)
	if err != nil || !keptLabels {
		return err
	}
	if r.Program.atLeast("0.18") { // restic reports only the first error of a file, so set the metadata again
		_, err = r.restore(ctx, args("--quiet", "--overwrite=if-changed", "--exclude-xattr", SELinuxLabel), !verify)
	}
	if err != nil || !verify {
		return err
	}
	return r.compare(ctx, args("--dry-run", "--json")) // restic verifies nothing after an error
}

// restic goes on after an error with one file, and prints the number of these errors at its end.
var (
	ownerError = regexp.MustCompile(`^ignoring error for (/.*?): (?:Lchown: )?lchown /`)
	labelError = regexp.MustCompile(`(?s)^ignoring error for /.*: xattr\.LRemove .* security\.selinux: permission denied$`)
	fileError  = regexp.MustCompile(`^ignoring error for `)
	errorTotal = regexp.MustCompile(`^Fatal: There were (\d+) errors`)
)

// restore runs restic once. It succeeds if all errors are harmless.
func (r *Repository) restore(ctx context.Context, args []string, mayLoseOwners bool) (keptLabels bool, err error) {
	const maxMessage = 16 << 10 // it has the path twice
	harmless := 0
	allAreHarmless := false
	var message, other []byte
	errs := &lineWriter{handle: func(line []byte) {
		total := errorTotal.FindSubmatch(line)
		if total != nil || fileError.Match(line) {
			if other == nil && fileError.Match(message) {
				other = message
			}
			message = nil
		}
		if len(message) < maxMessage { // a path may contain newlines
			message = append(message, line...)
		}
		owner := ownerError.FindSubmatch(line)
		switch {
		case total != nil:
			allAreHarmless = string(total[1]) == fmt.Sprint(harmless)
		case labelError.Match(message):
			keptLabels = true
			fallthrough
		case owner != nil && mayLoseOwners && r.MayLoseOwner != nil && r.MayLoseOwner(string(owner[1])):
			harmless++
			message = nil
		}
	}}
	err = r.runReading(ctx, call{args: args, errs: errs, reportsWritten: true})
	switch {
	case allAreHarmless, ctx.Err() != nil:
		return keptLabels, context.Cause(ctx)
	case err != nil && keptLabels && other != nil: // err has only the first lines, which may all be about labels
		return true, fmt.Errorf("restic restore: %s", explain(string(other), nil))
	}
	return keptLabels, err
}

// compare runs a dry run of a restore, which reads the existing files, and fails if that would write any data.
func (r *Repository) compare(ctx context.Context, args []string) error {
	areEqual := false
	err := r.runReading(ctx, call{args: args, out: &lineWriter{handle: func(line []byte) {
		var m struct {
			Type  string `json:"message_type"`
			Bytes int64  `json:"bytes_restored"`
		}
		if json.Unmarshal(line, &m) == nil && m.Type == "summary" {
			areEqual = m.Bytes == 0
		}
	}}})
	if err == nil && !areEqual {
		return errors.New("restic restore: the restored files differ from the backup")
	}
	return err
}
