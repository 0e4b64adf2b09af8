# The checks of a release take days and need other projects' suites, so they run on a maintainer's machine with Debian 12, as root.
# The repository's variable SUITES names the folder of those suites there. Running this again continues where it has stopped.
name: release-check

on:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  release-check:
    runs-on: [self-hosted, linux]
    timeout-minutes: 7000
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: make release-check SUITES="$SUITES"
        env:
          SUITES: ${{ vars.SUITES }}
