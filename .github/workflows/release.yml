# A tag such as v0.4.0 runs CI, and then publishes the artifacts that passed their smoke tests. A
# manual run publishes nothing. See docs/internals/releasing.md.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

# A run that is publishing must not be canceled.
concurrency:
  group: release-${{ github.ref }}

defaults:
  run:
    shell: bash

env:
  NO_COLOR: "1"

jobs:
  verify:
    name: Verify the tag
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - if: github.event_name == 'push'
        run: deno task release verify "$GITHUB_REF_NAME"

  ci:
    name: CI
    needs: verify
    uses: ./.github/workflows/ci.yml
    with:
      runners: '["ubuntu-24.04"]'

  artifacts:
    name: Artifacts
    needs: verify
    uses: ./.github/workflows/artifacts.yml
    with:
      upload: true

  publish:
    name: Publish
    needs: [ci, artifacts]
    # A preview may fail or time out. `release publish` fails if a stable artifact is missing.
    if: ${{ !cancelled() && needs.ci.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      # npm's trusted publisher names this file, so renaming it breaks publishing.
      id-token: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: 24
          package-manager-cache: false
      # Trusted publishing needs npm 11.5.1 and Node.js 22.14 or later.
      - run: npm install --global npm@11.21.3
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          pattern: takhin-*
          merge-multiple: true
          path: ${{ runner.temp }}/release
      - run: deno task release publish --dry-run --directory "$RUNNER_TEMP/release"
      - name: Authenticate to the container registry
        # A failure here fails the pushes, which follow the rest of the release.
        continue-on-error: true
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
      - name: Publish
        if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
        run: deno task release publish --directory "$RUNNER_TEMP/release"
