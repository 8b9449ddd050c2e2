package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// version identifies the tested source.
type version struct {
	Commit string
	Tree   string // with uncommitted changes and untracked files
	Dirty  bool   `json:",omitempty"`
}

func (v version) String() string {
	if v.Dirty {
		return fmt.Sprintf("%.8s with uncommitted changes (tree %.8s)", v.Commit, v.Tree)
	}
	return fmt.Sprintf("%.8s", v.Commit)
}

// checkout has a Git index of its own, so that it stages nothing for the user. The index keeps the files as they were
// when the run began.
type checkout struct {
	index  string
	source version
	dirs   map[string]time.Time // when an entry was last added or removed
}

func openCheckout(scratch string) (*checkout, error) {
	c := &checkout{index: filepath.Join(scratch, "git-index")}
	_, err := c.git("read-tree", "HEAD")
	if err != nil {
		return nil, err
	}
	if c.source, err = c.version(); err != nil {
		return nil, err
	}
	c.dirs, err = c.directoryTimes()
	return c, err
}

// directoryTimes omits the top directory, in which make creates bin and dist.
func (c *checkout) directoryTimes() (map[string]time.Time, error) {
	names, err := c.git("ls-tree", "-r", "-d", "-z", "--name-only", c.source.Tree)
	if err != nil {
		return nil, err
	}
	times := map[string]time.Time{}
	for name := range strings.FieldsFuncSeq(names, func(r rune) bool { return r == 0 }) {
		info, err := os.Stat(name)
		if err != nil {
			return nil, err
		}
		times[name] = info.ModTime()
	}
	return times, nil
}

func (c *checkout) git(args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Env = append(os.Environ(), "GIT_INDEX_FILE="+c.index)
	return output(cmd)
}

func (c *checkout) version() (version, error) {
	if _, err := c.git("add", "--all"); err != nil {
		return version{}, err
	}
	tree, err := c.git("write-tree")
	if err != nil {
		return version{}, err
	}
	head, err := c.git("rev-parse", "HEAD", "HEAD^{tree}")
	commit, committed, _ := strings.Cut(head, "\n")
	return version{commit, tree, tree != committed}, err
}

// refuseChanged fails if a file was written since the run began. It compares the times of files and directories, because an
// edit or a new file may have been compiled and then undone.
func (c *checkout) refuseChanged() error {
	written, err := c.git("diff-files", "--name-only")
	if err != nil {
		return err
	}
	added, err := c.git("ls-files", "--others", "--exclude-standard")
	if err != nil {
		return err
	}
	if name, _, _ := strings.Cut(cmp.Or(written, added), "\n"); name != "" {
		return changed(name)
	}
	for name, began := range c.dirs {
		if info, err := os.Stat(name); err != nil || !info.ModTime().Equal(began) {
			return changed(name)
		}
	}
	return nil
}

func changed(name string) error {
	return fmt.Errorf("%s has changed during the run, so no further result counts: repeat the call, and write nothing into the checkout meanwhile", name)
}

// since returns the IDs of the trees of the commits from first to HEAD.
func (c *checkout) since(first string) ([]string, error) {
	if first == "" {
		return nil, nil
	}
	if _, err := c.git("merge-base", "--is-ancestor", first, "HEAD"); err != nil {
		return nil, fmt.Errorf("find %s among the ancestors of HEAD: %w", first, err)
	}
	ids, err := c.git("log", "--format=%T", "HEAD", "--not", first+"^@")
	return strings.Fields(ids), err
}
