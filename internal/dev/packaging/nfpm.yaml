# The deb and the rpm, for nfpm. $STAGE is what stage.go has laid out.
name: swarmdr
arch: ${ARCH}
platform: linux
version: ${VERSION}
version_schema: none
section: admin
priority: optional
maintainer: The authors of swarmdr <swarmdr@users.noreply.github.com>
homepage: https://github.com/swarmdr/swarmdr
license: see copyright
description: |-
  Keeps the control plane of a Docker Swarm recoverable
  It watches the quorum of a Docker Swarm, takes backups of its managers without
  endangering it, verifies each backup by decrypting and replaying it, and rebuilds
  the managers from what is left, autolocked or not. Its agent is installed and
  not enabled.

recommends: [ca-certificates]
suggests: [docker.io, openssh-client, restic]

contents:
  - src: ${STAGE}/bin/swarmdr
    dst: /usr/bin/swarmdr
    expand: true
  - src: ${STAGE}/lib/systemd/system/*
    dst: /usr/lib/systemd/system/
    expand: true
  - src: ${STAGE}/share/doc/swarmdr
    dst: /usr/share/doc/swarmdr
    type: tree
    expand: true
  - src: ${STAGE}/share/man/man1/*
    dst: /usr/share/man/man1/
    expand: true
  - src: ${STAGE}/share/bash-completion/completions/swarmdr
    dst: /usr/share/bash-completion/completions/swarmdr
    expand: true
  - src: ${STAGE}/share/fish/vendor_completions.d/swarmdr.fish
    dst: /usr/share/fish/vendor_completions.d/swarmdr.fish
    expand: true
  - src: ${STAGE}/share/zsh/site-functions/_swarmdr
    dst: /usr/share/zsh/vendor-completions/_swarmdr
    packager: deb
    expand: true
  - src: ${STAGE}/share/zsh/site-functions/_swarmdr
    dst: /usr/share/zsh/site-functions/_swarmdr
    packager: rpm
    expand: true
  - src: ${STAGE}/share/lintian/overrides/swarmdr
    dst: /usr/share/lintian/overrides/swarmdr
    packager: deb
    expand: true
  - dst: /etc/swarmdr
    type: dir
    file_info:
      mode: 0700

overrides:
  deb:
    scripts:
      postinstall: deb/postinst
      preremove: deb/prerm
      postremove: deb/postrm
  rpm:
    scripts:
      postinstall: rpm/post
      preremove: rpm/preun
      postremove: rpm/postun

rpm:
  group: System Environment/Daemons
  summary: Keeps the control plane of a Docker Swarm recoverable
  buildhost: localhost
