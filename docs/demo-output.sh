# The output of both demos. LAB is their temporary directory, which is left out of all paths.

bold() { if [ -t 1 ]; then printf '\n\033[1m%s\033[0m\n' "$*"; else printf '\n%s\n' "== $*"; fi; }
say() { printf '%s\n' "   $*"; }
ok() { printf '%s\n' "ok $*"; }
die() { printf '%s\n' "NOT OK $*"; exit 1; }
indent() { sed "s|$LAB/||g; s/^/   | /"; }
