# A job ends after six hours. What it has postponed comes first on the next night.
name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    strategy:
      fail-fast: false
      matrix:
        share: [1, 2, 3, 4, 5, 6]
    uses: ./.github/workflows/checks.yml
    with:
      name: nightly-${{ matrix.share }}
      make: nightly MINUTES=300 SHARE=${{ matrix.share }}/${{ strategy.job-total }}
