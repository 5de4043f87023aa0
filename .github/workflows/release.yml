# Builds the executable for every target on its own platform and smoke-tests it there. A tag such as
# v0.1.0 also publishes the executables and their checksums; a manual run only builds and tests.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    name: ${{ matrix.target }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        include:
          - target: x86_64-unknown-linux-gnu
            runner: ubuntu-24.04
          - target: aarch64-unknown-linux-gnu
            runner: ubuntu-24.04-arm
          - target: x86_64-apple-darwin
            runner: macos-15-intel
          - target: aarch64-apple-darwin
            runner: macos-15
    env:
      TARGET: ${{ matrix.target }}
      NO_COLOR: "1"
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false

      - uses: denoland/setup-deno@v2
        with:
          deno-version: 2.9.6

      - name: Check that the tag matches the version
        if: github.event_name == 'push'
        run: |
          version=$(jq -r .version deno.json)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but deno.json has version $version."
            exit 1
          fi

      - name: Install kcat (Linux)
        if: runner.os == 'Linux'
        run: sudo apt-get update && sudo apt-get install -y --no-install-recommends kcat

      - name: Install kcat (macOS)
        if: runner.os == 'macOS'
        run: brew install kcat

      - name: Compile
        run: |
          deno install --frozen
          deno task compile --target "$TARGET" --output "$RUNNER_TEMP/build/takhin"

      - name: Smoke test
        run: TEST_PROGRAM="$RUNNER_TEMP/build/takhin" deno task test --no-check tests/executable/smoke.ts

      # An archive preserves the executable bit, which artifacts and release assets do not.
      - name: Archive
        run: |
          cp LICENSE "$RUNNER_TEMP/build/"
          "$RUNNER_TEMP/build/takhin" version --licenses >"$RUNNER_TEMP/build/THIRD_PARTY_LICENSES.txt"
          tar -czf "takhin-$TARGET.tar.gz" -C "$RUNNER_TEMP/build" takhin LICENSE THIRD_PARTY_LICENSES.txt

      - uses: actions/upload-artifact@v4
        with:
          name: takhin-${{ matrix.target }}
          path: takhin-${{ matrix.target }}.tar.gz
          if-no-files-found: error

  publish:
    needs: build
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          pattern: takhin-*
          merge-multiple: true

      - name: Compute checksums
        run: sha256sum takhin-*.tar.gz | tee SHA256SUMS

      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          gh release create "$GITHUB_REF_NAME" takhin-*.tar.gz SHA256SUMS \
            --verify-tag --title "Takhin $GITHUB_REF_NAME" --notes "See CHANGELOG.md for the changes."
