# The Debian package. tools/package fills in the variables.
name: goddard
arch: ${ARCH}
version: ${VERSION}
version_schema: none # it has Debian's form already
section: net
priority: optional
maintainer: The Goddard Authors
description: |
  Distributed message queue that speaks the RocketMQ protocol
  Name server, broker and tools in one binary.
homepage: https://github.com/goddard-mq/goddard
license: Apache-2.0
depends:
  - procps # /bin/kill, for ExecReload
  - systemd
contents:
  - src: ${BINARY}
    dst: /usr/bin/goddard
    file_info: {mode: 0755}
    expand: true
  - src: deploy/systemd/goddard.service
    dst: /usr/lib/systemd/system/goddard.service
    file_info: {mode: 0644}
  - src: deploy/systemd/goddard.sysusers
    dst: /usr/lib/sysusers.d/goddard.conf
    file_info: {mode: 0644}
  - src: deploy/systemd/goddard.default
    dst: /etc/default/goddard
    type: config|noreplace
    file_info: {mode: 0600} # it may have credentials
  - src: ${HELP}/goddard.1.gz
    dst: /usr/share/man/man1/goddard.1.gz
    file_info: {mode: 0644}
    expand: true
  - src: ${HELP}/goddard.bash
    dst: /usr/share/bash-completion/completions/goddard
    file_info: {mode: 0644}
    expand: true
  - src: ${HELP}/goddard.fish
    dst: /usr/share/fish/vendor_completions.d/goddard.fish
    file_info: {mode: 0644}
    expand: true
  - src: ${HELP}/goddard.zsh
    dst: /usr/share/zsh/vendor-completions/_goddard
    file_info: {mode: 0644}
    expand: true
  - src: deploy/prometheus/alerts.yml
    dst: /usr/share/goddard/alerts.yml # small systems leave out /usr/share/doc
    file_info: {mode: 0644}
  - src: LICENSE
    dst: /usr/share/doc/goddard/copyright
    file_info: {mode: 0644}
  - src: NOTICE
    dst: /usr/share/doc/goddard/NOTICE
    file_info: {mode: 0644}
scripts:
  preinstall: deploy/deb/preinst
  postinstall: deploy/deb/postinst
  preremove: deploy/deb/prerm
