name: Run the test suite
description: Runs .ci/run on Ubuntu. The checkout needs its history.

inputs:
  options:
    description: The options of .ci/run.
    default: ""

runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      with:
        init-shell: none
        post-cleanup: none

    # Without root, the tests that create mounts and namespaces are skipped, which fails the run.
    # sudo would replace PATH, which has micromamba.
    - shell: bash
      env:
        OPTIONS: ${{ inputs.options }}
      run: sudo --set-home env "PATH=$PATH" bash .ci/run ${OPTIONS:+"$OPTIONS"}
