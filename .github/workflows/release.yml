name: Release
on:
  push:
    tags: ["v*"]
  # A manual run builds and tests everything, and publishes nothing.
  workflow_dispatch:
permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/ci.yml

  nightly:
    uses: ./.github/workflows/nightly.yml

  linux:
    strategy:
      matrix:
        include:
          - {runner: ubuntu-24.04, platform: linux-x86_64}
          - {runner: ubuntu-24.04-arm, platform: linux-aarch64}
    runs-on: ${{ matrix.runner }}
    # The image of the Compose drill is built from the packages of Debian 12, as root.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - name: The tag is the version of the program
        if: github.ref_type == 'tag'
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - uses: ./.github/actions/prepare
      # The gate has done this on x86-64.
      - name: Let this kernel judge the simulated one
        if: matrix.platform == 'linux-aarch64'
        run: cargo test --locked --profile gate -p firedrill-binary -p firedrill-containers
      - name: Build the static program and the wheel, and run a Compose drill with each
        run: .ci/packages
      - run: .ci/dist ${{ matrix.platform }}
      - name: Build the container image
        run: |
          .ci/container-image target/packages/bin/firedrill target/dist/firedrill-image-${{ matrix.platform }}.tar
          gzip target/dist/*.tar
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.platform }}
          path: target/dist
          if-no-files-found: error

  from-source:
    runs-on: ubuntu-24.04
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          # Cargo clones this checkout, which must not be shallow.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - name: Install with cargo install --git, and run a Compose drill
        run: .ci/build-times install drill

  # This platform has never been built. Its files stay with the workflow run, and the release does not wait for them.
  macos:
    continue-on-error: true
    runs-on: macos-15
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - name: Build the program and the wheel
        run: |
          python3 -m venv target/venv
          target/venv/bin/pip install --quiet 'maturin>=1.9,<2'
          target/venv/bin/maturin build --locked --release --strip --manifest-path sim/Cargo.toml --out target/packages/wheels
          target/venv/bin/pip install --quiet --no-index target/packages/wheels/*.whl
          mkdir -p target/packages/bin
          cp target/venv/bin/firedrill target/packages/bin/
      - run: .ci/dist macos-aarch64
      - uses: actions/upload-artifact@v6
        with: {name: macos-aarch64, path: target/dist, if-no-files-found: error}

  publish:
    if: github.event_name == 'push'
    needs: [gate, nightly, linux, from-source]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with: {pattern: linux-*, merge-multiple: true, path: dist}
      - name: Publish the files with their checksums
        working-directory: dist
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum firedrill* > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes firedrill* SHA256SUMS
