# Runs each stage of the long tests on its own machine. The end of a failed job shows the command that reproduces it.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  stages:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container: golang:1.27-bookworm
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - id: list
        shell: bash
        run: |
          names=$(REMORA_NIGHTLY=1 go run ./test/cmd/suites -list test-long | awk '{print "\"" $1 "\""}' | paste -sd ,)
          echo "names=[$names]" >>"$GITHUB_OUTPUT"

  test:
    name: ${{ matrix.stage }}
    needs: stages
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
        exclude: # MySQL 8.0 and 8.4 need micromamba, which this image does not have
          - stage: answers-8.4
          - stage: waits-8.4
          - stage: adapters-8.0
          - stage: main-job-8.0
    container:
      image: golang:1.27-bookworm
      options: --privileged --init # the tests create network namespaces and disks
    env:
      REMORA_LOGS: /tmp/remora-logs
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # the stage upgrade builds earlier releases
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/proxysql
      - uses: actions/setup-node@2028fbc5c25fe9cf00d9f06a71cc4710d4507903 # v6.0.0
        with:
          node-version: "26"
      - run: make test-long NIGHTLY=1 ONLY="$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
      - if: failure()
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: ${{ matrix.stage }}
          path: |
            /tmp/remora-logs
            bin/test-logs
            **/testdata/fuzz
