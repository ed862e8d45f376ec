name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read

# The checks install the packages of Debian 12, and need root for images, loop devices and network namespaces.
jobs:
  program:
    runs-on: ubuntu-24.04
    container:
      image: rust:1.95-bookworm
      options: --privileged --init
    timeout-minutes: 90
    outputs:
      steps: ${{ steps.list.outputs.steps }}
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/prepare
      - run: .ci/packages
      - id: list
        shell: bash
        run: |
          # The real cluster needs cgroups v1, which these runners lack.
          names=$(.ci/nightly --list | cut -d ' ' -f 1 | grep -vx kubelet | jq -Rcn '[inputs]')
          echo "steps=$names" >> "$GITHUB_OUTPUT"
      # An archive keeps the permissions and the times of the files.
      - run: tar -czf program.tar.gz target/packages/bin
      - uses: actions/upload-artifact@v4
        with: {name: build-program, path: program.tar.gz, if-no-files-found: error, retention-days: 2}

  tests:
    runs-on: ubuntu-24.04
    container:
      image: rust:1.95-bookworm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/prepare
        with:
          cache: true
      - run: bash -c 'source .ci/steps.sh && cargo test "${gate[@]}" --no-run'
      - run: tar -czf tests.tar.gz target/gate
      - uses: actions/upload-artifact@v4
        with: {name: build-tests, path: tests.tar.gz, if-no-files-found: error, retention-days: 2}

  step:
    name: ${{ matrix.step }}
    needs: [program, tests]
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.program.outputs.steps) }}
    runs-on: ubuntu-24.04
    container:
      image: rust:1.95-bookworm
      options: --privileged --init
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          # The API is compared with that of an earlier release.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      - uses: actions/download-artifact@v4
        with: {pattern: build-*, path: builds, merge-multiple: true}
      # Cargo compares the times of files. The builds are of this very commit, so its sources may safely look older.
      - name: Unpack the builds
        run: |
          find . -path ./.git -prune -o -exec touch --no-dereference --date 2020-01-01 {} +
          tar -xzf builds/program.tar.gz
          tar -xzf builds/tests.tar.gz
          rm -r builds
      - run: .ci/nightly "$STEP"
        env:
          STEP: ${{ matrix.step }}
          FIREDRILL: target/packages/bin/firedrill
