name: Prepare
description: Gives a container of Rust on Debian what the scripts in .ci need.
inputs:
  cache:
    description: Whether to keep the gate's build between workflow runs. Nothing that is published or timed may use it.
    default: "false"
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        rustup component add rustfmt clippy
        git config --global --add safe.directory "$PWD"
    - uses: mamba-org/setup-micromamba@v2
    # This saves the outside crates. The checkout is newer than the cache, so cargo compiles our own crates again. Servers and
    # images are left out, so that a script that forgets to install one fails.
    - if: inputs.cache == 'true'
      uses: actions/cache@v5
      with:
        path: |
          /usr/local/cargo/registry
          target/gate
          target/runner
        key: cargo-${{ github.job }}-${{ hashFiles('Cargo.toml', 'Cargo.lock', 'system-tests/Cargo.lock', '.github/workflows/*') }}
