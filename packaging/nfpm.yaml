# The deb and the rpm. packaging/release adds the version, the architecture and the program.
name: remora
section: database
maintainer: The Remora authors <remora-ha@users.noreply.github.com>
homepage: https://github.com/remora-ha/remora
license: Apache-2.0
description: |-
  Automatic failover for MySQL and MariaDB behind ProxySQL
  Remora runs next to each ProxySQL. It promotes a replica when the primary fails,
  and changes the primary for planned work without errors for applications.
umask: 0o022
contents:
  - {dst: /etc/remora, type: dir, file_info: {mode: 0750, owner: root, group: remora}}
  - {src: packaging/systemd/*.service, dst: /usr/lib/systemd/system/}
  - {src: packaging/systemd/*.conf, dst: /usr/share/remora/systemd/}
  - {src: packaging/tools/*, dst: /usr/share/remora/tools/, file_info: {mode: 0755}}
  - {src: templates/*.ctmpl, dst: /usr/share/remora/templates/}
  - {src: config.yaml, dst: /usr/share/remora/config.yaml}
  - {src: config.schema.json, dst: /usr/share/remora/config.schema.json}
  - {src: LICENSE, dst: /usr/share/doc/remora/copyright}
  - {src: README.md, dst: /usr/share/doc/remora/README.md}
  - {src: docs, dst: /usr/share/doc/remora/docs, type: tree}
  # The documentation links to these files.
  - {src: examples, dst: /usr/share/doc/remora/examples, type: tree}
  - {src: packaging/systemd, dst: /usr/share/doc/remora/packaging/systemd, type: tree}
  - {src: api/openapi.json, dst: /usr/share/doc/remora/api/}
  - {src: config.yaml, dst: /usr/share/doc/remora/}
  - {src: config.schema.json, dst: /usr/share/doc/remora/}
  - {src: LICENSE, dst: /usr/share/doc/remora/}
  - {src: SECURITY.md, dst: /usr/share/doc/remora/}
  - {src: examples/setups/*.yaml, dst: /usr/share/remora/examples/}
  - {src: bin/manuals/man1/*, dst: /usr/share/man/man1/}
  - {src: bin/manuals/remora.bash, dst: /usr/share/bash-completion/completions/remora}
  - {src: bin/manuals/remora.fish, dst: /usr/share/fish/vendor_completions.d/remora.fish}
  - {src: bin/manuals/remora.zsh, dst: /usr/share/zsh/vendor-completions/_remora, packager: deb}
  - {src: bin/manuals/remora.zsh, dst: /usr/share/zsh/site-functions/_remora, packager: rpm}
scripts:
  preinstall: packaging/scripts/preinstall
  postinstall: packaging/scripts/postinstall
  preremove: packaging/scripts/preremove
  postremove: packaging/scripts/postremove
overrides:
  deb: {depends: [passwd], recommends: [ca-certificates]}
  rpm: {depends: [/usr/sbin/useradd]}
rpm:
  buildhost: remora # otherwise two builds would differ
