package restic

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// SELinuxLabel is the extended attribute that every file has on a host with SELinux.
const SELinuxLabel = "security.selinux"

// NFS4ACL is the extended attribute that every file has on NFS 4, if the server supports ACLs.
const NFS4ACL = "system.nfs4_acl"

// imposedAttributes are those that a target adds to each file, and refuses to remove.
var imposedAttributes = []string{SELinuxLabel, NFS4ACL, "system.nfs4_dacl", "system.nfs4_sacl"}

// Restore writes a snapshot below dir, with the absolute paths that it was taken from. If only is not
// empty, it writes just those paths. restic then reads the files back. Like Dump, it needs only
// read access to the store. It may remove what dir has already.
func (r *Repository) Restore(ctx context.Context, id string, only []string, dir string) error {
	hasBegun := false
	return r.despitePrune(ctx, id, func(ctx context.Context, r *Repository) error {
		// Over a partial download, restic 0.17.0 to 0.19.1 zeroes parts of a hard-linked file, and exits with 0 (restic#22085).
		if hasBegun {
			if err := removeContents(dir); err != nil {
				return err
			}
		}
		hasBegun = true
		return r.restoreOnce(ctx, id, only, dir)
	})
}

// removeContents keeps dir itself, because the caller syncs it meanwhile, and the files inherit its SELinux label.
func removeContents(dir string) error {
	entries, _ := os.ReadDir(dir) // restic may not have created it
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(dir, e.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (r *Repository) restoreOnce(ctx context.Context, id string, only []string, dir string) error {
	failed := r.restorePaths(ctx, id, only, dir)
	rounds, err := r.findFalseLinks(ctx, id, dir)
	if err != nil || len(rounds) == 0 {
		return cmp.Or(failed, err)
	}
	if failed != nil { // the false links have failed the verification, which may hide another error
		if err := r.verifyWithout(ctx, id, only, dir, slices.Concat(rounds...)); err != nil {
			return err
		}
	}
	return r.restoreApart(ctx, id, rounds, dir)
}

// restorePaths is restoreOnce, with the hard links that restic chooses.
//
// A file keeps the imposedAttributes that the snapshot lacks, although restic tries to remove them since 0.17.
// Excluding them from the start would drop the labels and ACLs of the snapshots that have them.
func (r *Repository) restorePaths(ctx context.Context, id string, only []string, dir string) error {
	common := []string{"restore", "--no-lock", "--target", dir}
	for _, path := range only {
		common = append(common, "--include", Literal(path))
	}
	if r.Program.RestoresSparse() {
		common = append(common, "--sparse")
	}
	args := func(flags ...string) []string { return slices.Concat(common, flags, []string{"--", id}) }
	ignored, err := r.restore(ctx, args("--quiet", "--verify"), dir)
	if err != nil || ignored.count == 0 {
		return err
	}
	if ignored.hidesOthers && r.Program.atLeast("0.18") { // restic reports only the first error of a file, so set the metadata again
		flags := []string{"--quiet", "--overwrite=if-changed"}
		for _, name := range imposedAttributes {
			flags = append(flags, "--exclude-xattr", name)
		}
		if _, err := r.restore(ctx, args(flags...), dir); err != nil {
			return err
		}
	}
	if !r.canCompare() {
		r.NotReadBack()
		return nil
	}
	return r.compare(ctx, args("--dry-run", "--json")) // restic verifies nothing after an error
}

func (r *Repository) canCompare() bool { return r.Program.atLeast("0.17") }

// harmlessErrors are the errors of a restore that leave the contents of the files intact.
type harmlessErrors struct {
	count int
	// hidesOthers means that they may have kept restic from setting other metadata.
	hidesOthers bool
}

// restic goes on after an error with one file, and prints the number of these errors at its end.
var (
	ownerError   = regexp.MustCompile(`^ignoring error for (/.*?): (?:Lchown: )?lchown /`)
	imposedError = regexp.MustCompile(`(?s)^ignoring error for /.*: xattr\.LRemove .* (?:` + strings.Join(imposedAttributes, "|") +
		`): (?:permission denied|operation not permitted|invalid argument)$`)
	timeError  = regexp.MustCompile(`^ignoring error for (/.*?): (?:failed to restore timestamp of |UtimesNanoAt: )`)
	fileError  = regexp.MustCompile(`^ignoring error for `)
	errorTotal = regexp.MustCompile(`^Fatal: There were (\d+) errors`)
)

// restore runs restic once. It succeeds if all errors are harmless.
func (r *Repository) restore(ctx context.Context, args []string, dir string) (harmless harmlessErrors, err error) {
	const maxMessage = 16 << 10 // it has the path twice
	canFinish := r.canCompare() || r.NotReadBack != nil
	allAreHarmless := false
	var message, other []byte
	errs := &lineWriter{handle: func(line []byte) {
		line = unquotePath(line)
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
			allAreHarmless = string(total[1]) == fmt.Sprint(harmless.count)
		case !canFinish:
		case imposedError.Match(message), isTimeOfLink(line, dir):
			harmless.hidesOthers = true
			fallthrough
		case owner != nil && r.MayLoseOwner != nil && r.MayLoseOwner(string(owner[1])):
			harmless.count++
			message = nil
		}
	}}
	err = r.run(ctx, call{args: args, errs: errs, reportsWritten: true})
	switch {
	case allAreHarmless, ctx.Err() != nil:
		return harmless, context.Cause(ctx)
	case err != nil && harmless.hidesOthers && other != nil: // err has only the first lines, which may all be harmless
		return harmless, fmt.Errorf("restic restore: %s", explain(string(other), nil))
	}
	return harmless, err
}

// unquotePath returns the error of a file with its plain path. After 0.20.0, restic quotes unusual paths.
func unquotePath(line []byte) []byte {
	const prefix = "ignoring error for "
	rest, isError := strings.CutPrefix(string(line), prefix)
	quoted, err := strconv.QuotedPrefix(rest)
	if !isError || err != nil {
		return line
	}
	path, _ := strconv.Unquote(quoted) // QuotedPrefix has checked it
	return []byte(prefix + path + rest[len(quoted):])
}

// isTimeOfLink reports whether an error is about the time of a symbolic link, which Linux cannot set on SMB.
func isTimeOfLink(line []byte, dir string) bool {
	match := timeError.FindSubmatch(line)
	if match == nil {
		return false
	}
	_, err := os.Readlink(dir + string(match[1]))
	return err == nil
}

// compare runs a dry run of a restore, which reads the existing files, and fails if that would write any data.
func (r *Repository) compare(ctx context.Context, args []string) error {
	areEqual := false
	err := r.run(ctx, call{args: args, out: &lineWriter{handle: func(line []byte) {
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
