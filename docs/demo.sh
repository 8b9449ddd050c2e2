#!/bin/sh
# Runs the demo on a real swarm if this machine allows one, and otherwise on a recorded manager.
#
#	demo.sh [DIR]
#
# DIR contains swarmdr. The default is bin, where `make build` puts it.
set -eu

docs=$(CDPATH= cd "$(dirname "$0")" && pwd)
bin=${1:-$docs/../bin}
[ -x "$bin/swarmdr" ] || { echo "demo: $bin/swarmdr does not exist. Run \`make demo\`." >&2; exit 1; }
PATH=$(CDPATH= cd "$bin" && pwd):$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin

recorded() { # REASON REMEDY
	echo "demo: a real swarm cannot run because $1. Using a recorded manager instead."
	"$docs/demo-recorded.sh"
	echo "Not shown: the recovery of a real swarm and its data. To see it, read docs/demo.txt, or $2."
	exit
}

capable() { # NUMBER, as in linux/capability.h
	[ $((0x0$(sed -n 's/^CapEff:[[:space:]]*//p' /proc/self/status) >> $1 & 1)) = 1 ]
}

need() { # COMMAND PRODUCT
	command -v "$1" >/dev/null || recorded "$1 is not installed" "install $2 and run \`make demo\` again"
}

# These checks come first, so that nothing is installed in vain.
elsewhere='run `make demo` on a virtual machine'
[ "$(id -u)" = 0 ] || recorded "you are not root" 'run `sudo docs/demo.sh`'
capable 21 || recorded "root lacks CAP_SYS_ADMIN here, as in a container" "$elsewhere"
capable 12 || recorded "root lacks CAP_NET_ADMIN here, as in a container" "$elsewhere"
grep -Eq '^[^ ]+ [^ ]+ cgroup2? rw' /proc/mounts || recorded "no cgroups are writable" "$elsewhere"
[ -O /proc/sys ] || recorded "root is confined to a user namespace" "$elsewhere"
need bash bash

CI= "$docs/../testfixtures/setup.sh" engine
need dockerd "Docker Engine"
need docker "Docker's client"

code=0
"$docs/demo-swarm.sh" || code=$?
[ $code != 77 ] || recorded "of the error above" "$elsewhere"
exit $code
