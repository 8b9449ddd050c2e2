#!/bin/sh
# Runs a go test command, and then says which tests this machine could not run. The exit code is the command's.
#
#	test.sh go test ./...
SWARMDR_NOT_TESTED=$(mktemp) || exit
export SWARMDR_NOT_TESTED
trap 'rm -f "$SWARMDR_NOT_TESTED"' EXIT

"$@"
code=$?
if [ -s "$SWARMDR_NOT_TESTED" ]; then
	printf '\nNOT TESTED on this machine:\ntests  what they need\n'
	sort "$SWARMDR_NOT_TESTED" | uniq -c | sort -rn | while read -r count what; do
		printf '%5d  %s\n' "$count" "$what"
	done
	[ $code != 0 ] || printf 'All other tests passed. '
	echo "To run every test, use root on Debian 12, in a virtual machine or a privileged container."
fi
exit $code
