# One job that runs a part of the checks (docs/internals/ci.md). The other workflows call it.
name: checks

on:
  workflow_call:
    inputs:
      name:
        description: A name for the job and its cache.
        type: string
        required: true
      make:
        description: The arguments of make.
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    name: ${{ inputs.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    # The tests make namespaces, cgroups and mounts, and the packages are built from Debian 12's libraries.
    container:
      image: debian:12
      options: --privileged --init --cgroupns=host --volume /sys/fs/cgroup:/sys/fs/cgroup --volume /tmp --volume /var/tmp
    env:
      CCACHE_MAXSIZE: 1G
      CACHED: |
        ~/.cache/ccache
        ~/.cache/keelson/checks
        ~/.cache/keelson/lint
    steps:
      - run: apt-get update && apt-get install --yes --no-install-recommends bzip2 ca-certificates curl git make zstd
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # lint and the tests of earlier releases read the history
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/cache/restore@v4
        with:
          path: ${{ env.CACHED }}
          key: ${{ inputs.name }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ${{ inputs.name }}-
      - run: make ${{ inputs.make }}
      # Also after a failure: the records say what has to run first next time.
      - if: ${{ !cancelled() }}
        uses: actions/cache/save@v4
        with:
          path: ${{ env.CACHED }}
          key: ${{ inputs.name }}-${{ github.run_id }}-${{ github.run_attempt }}
