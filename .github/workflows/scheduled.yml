# Runs the checks that are too slow for a pull request, or whose result changes without a commit.
# See docs/internals/releasing.md.
name: Scheduled

on:
  schedule:
    - cron: "23 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: scheduled-${{ github.ref }}

env:
  NO_COLOR: "1"

jobs:
  suite:
    name: Release suite
    runs-on: ubuntu-24.04
    # This is the limit of a hosted runner.
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/suite
        with:
          options: --release

  audit:
    name: Security advisories
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: deno task audit
