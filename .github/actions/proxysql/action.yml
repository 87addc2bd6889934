name: ProxySQL
description: Downloads and verifies the package of ProxySQL's makers, and sets PROXYSQL_BIN. It fails instead of using the simulator.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        apt-get update && apt-get install --yes --no-install-recommends libgnutls30 libssl3
        program=$(scripts/proxysql)
        test -n "$program"
        echo "PROXYSQL_BIN=$program" >>"$GITHUB_ENV"
