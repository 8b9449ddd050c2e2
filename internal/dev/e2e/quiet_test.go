package e2e

// testQuiet: a backup from cron that waits for another backup and succeeds prints nothing.
func (f *fixture) testQuiet(node string) {
	stdout, stderr, code := f.try(node, "backup", "--store", f.store(), "--recipient", f.recipient, "--mode", "hot", "--lock-wait", "1m", "--quiet")
	if code != 0 || stdout != "" || stderr != "" {
		f.Errorf("exit code %d, stdout %q, stderr %q", code, stdout, stderr)
	}
}
