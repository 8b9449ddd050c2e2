package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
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

// checkout has a Git index of its own, so that it stages nothing for the user.
type checkout struct {
	mu    sync.Mutex
	index string
}

func openCheckout(scratch string) (*checkout, error) {
	c := &checkout{index: filepath.Join(scratch, "git-index")}
	_, err := c.git("read-tree", "HEAD")
	return c, err
}

func (c *checkout) git(args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Env = append(os.Environ(), "GIT_INDEX_FILE="+c.index)
	return output(cmd)
}

func (c *checkout) version() (version, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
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

// since returns the IDs of the commits from first to HEAD, and of their trees.
func (c *checkout) since(first string) ([]string, error) {
	if first == "" {
		return nil, nil
	}
	if _, err := c.git("merge-base", "--is-ancestor", first, "HEAD"); err != nil {
		return nil, fmt.Errorf("find %s among the ancestors of HEAD: %w", first, err)
	}
	ids, err := c.git("log", "--format=%H %T", "HEAD", "--not", first+"^@")
	return strings.Fields(ids), err
}
