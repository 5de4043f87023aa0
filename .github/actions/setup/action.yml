name: Set up Deno
description: Installs Deno and the locked packages, and sets CHECKOUT to the directory to work in.

runs:
  using: composite
  steps:
    - uses: denoland/setup-deno@667a34cdef165d8d2b2e98dde39547c9daac7282 # v2.0.4
      with:
        deno-version: 2.9.6

    # A space and a non-ASCII letter expose code that does not quote a path or decode a file URL.
    - shell: bash
      run: |
        checkout=$GITHUB_WORKSPACE
        if [ "$RUNNER_OS" = Linux ]; then
          checkout="$RUNNER_TEMP/my projects/café"
          git -c advice.detachedHead=false clone --quiet . "$checkout"
        fi
        echo "CHECKOUT=$checkout" >>"$GITHUB_ENV"

    - shell: bash
      run: deno install --frozen
