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
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - name: The tag is the version of the program
        if: github.ref_type == 'tag'
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: sudo apt-get update -q && sudo apt-get install -y -q redis-server redis-tools etcd-server patroni postgresql python3-etcd python3-psycopg2 haproxy keepalived default-mysql-client
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run

  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {runner: ubuntu-24.04, platform: linux-x86_64}
          - {runner: ubuntu-24.04-arm, platform: linux-aarch64}
          - {runner: macos-15, platform: macos-aarch64}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    env:
      PLATFORM: ${{ matrix.platform }}
    steps:
      - uses: actions/checkout@v4
      - name: Build the static program and the wheel
        if: runner.os == 'Linux'
        run: .ci/packages
      - name: Build the program and the wheel
        if: runner.os == 'macOS'
        run: |
          python3 -m venv target/venv
          target/venv/bin/pip install --quiet 'maturin>=1.7,<2'
          target/venv/bin/maturin build --locked --release --strip --manifest-path sim/Cargo.toml --out target/packages/wheels
          target/venv/bin/pip install --quiet --no-index target/packages/wheels/*.whl
          mkdir -p target/packages/bin
          cp target/venv/bin/firedrill target/packages/bin/
      - name: Test the program that is published, outside the checkout
        run: |
          mkdir dist
          cp target/packages/wheels/*.whl dist/
          cp target/packages/bin/firedrill "dist/firedrill-$PLATFORM"
          cd "$RUNNER_TEMP"
          "$GITHUB_WORKSPACE/dist/firedrill-$PLATFORM" doctor --seeds 1
          "$GITHUB_WORKSPACE/dist/firedrill-$PLATFORM" known-bugs
          "$GITHUB_WORKSPACE/dist/firedrill-$PLATFORM" run --out results
      - uses: actions/upload-artifact@v4
        with:
          name: dist-${{ matrix.platform }}
          path: dist
          if-no-files-found: error

  publish:
    if: github.event_name == 'push'
    needs: [gate, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: dist-*
          path: dist
          merge-multiple: true
      - name: Publish the files with their checksums
        working-directory: dist
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          sha256sum firedrill* > SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes firedrill* SHA256SUMS
