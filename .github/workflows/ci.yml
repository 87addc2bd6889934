# Tests each change. For a tag such as v1.0.0 it also publishes the release.
name: CI

on:
  push:
    branches: [main]
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        command: [bash .ci/run, "make test-all ONLY=race,fleets-8.4", make test-release]
    container:
      image: golang:1.27-bookworm
      options: --privileged --init # the tests create network namespaces, disks and a Debian root
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with:
          node-version: "26"
      - run: ${{ matrix.command }}

  # The other jobs use a simulator of ProxySQL. This job has not run yet.
  proxysql:
    name: tests with ProxySQL ${{ matrix.series }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        series: ["2.7", "3.0"]
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/proxysql
        env:
          REMORA_PROXYSQL_SERIES: ${{ matrix.series }}
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with:
          node-version: "26"
      - run: make test
      - run: make test-all ONLY=integrations,fleets-mariadb

  # This job has not run yet.
  kubernetes:
    runs-on: ubuntu-24.04 # it has kind, kubectl, Helm and skopeo
    timeout-minutes: 90
    env:
      REMORA_IMAGE: remora.test/remora:1.0.0
      REMORA_NEXT_TAG: 1.0.1
      DNS_OFF: kubectl -n kube-system scale deployment/coredns --replicas 0
      DNS_ON: kubectl -n kube-system scale deployment/coredns --replicas 2
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.27"
          check-latest: true
      - run: kind create cluster --wait 5m
      - name: Build and load two versions
        run: |
          for version in 1.0.0 1.0.1; do
            make release VERSION="$version" PLATFORMS=linux/amd64
            skopeo copy "oci-archive:dist/remora_${version}_oci.tar" "docker-archive:dist/image.tar:remora.test/remora:$version"
            kind load image-archive dist/image.tar
          done
      - run: make test-kubernetes

  # This job has not run yet.
  soak:
    name: one hour on ${{ matrix.flavor }}
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        flavor: [mariadb, mysql]
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/proxysql
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with:
          node-version: "26"
      - run: make soak FOR=1h FLAVOR=${{ matrix.flavor }}

  release:
    if: github.ref_type == 'tag'
    needs: [test, proxysql, kubernetes, soak]
    environment: release # give it required reviewers and the secret SIGNING_KEY, and permit only version tags
    concurrency: release # each release extends the repositories of the last one
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      actions: write # starts the workflow that publishes the repositories
      contents: write
      packages: write
      id-token: write # signs the attestations
      attestations: write
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # a release uses nothing that another job has stored
      - name: Check the name of the tag
        run: '[[ $GITHUB_REF_NAME =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$ ]]'
      - run: scripts/vulncheck --strict
      - run: make release VERSION="$GITHUB_REF_NAME"
      - run: sudo env "PATH=$PATH" scripts/deps sign
      - name: Fetch the repositories of the last release
        env:
          GH_TOKEN: ${{ github.token }}
          PUBLIC_KEY: ${{ vars.PUBLIC_KEY }}
        run: packaging/release/fetch-repositories repositories
      - name: Sign the packages and the repositories
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
        run: |
          GNUPGHOME=$(mktemp -d)
          export GNUPGHOME
          trap 'gpgconf --kill all; rm -rf "$GNUPGHOME"' EXIT
          gpg --batch --import <<<"$SIGNING_KEY"
          packaging/release/sign dist repositories
          tar -C repositories -cf dist/repositories.tar .
          gpg --batch --detach-sign dist/repositories.tar
      - uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
        with:
          subject-path: dist/*
      - name: Publish the image and the files
        id: publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${GITHUB_REF_NAME#v}
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          skopeo copy --all --preserve-digests --digestfile digest "oci-archive:dist/remora_${version}_oci.tar" \
            "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          helm push "dist/remora-$version.tgz" "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
          echo "image=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"
          echo "digest=$(cat digest)" >>"$GITHUB_OUTPUT"
          options=(--verify-tag --title "Remora $version" --notes-file CHANGELOG.md)
          [[ $version != *-* ]] || options+=(--prerelease)
          gh release create "$GITHUB_REF_NAME" dist/* "${options[@]}"
          gh workflow run site.yml
      - uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
        with:
          subject-name: ${{ steps.publish.outputs.image }}
          subject-digest: ${{ steps.publish.outputs.digest }}
