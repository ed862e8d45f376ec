name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  # The release workflow waits for this one.
  workflow_call:
permissions:
  contents: read

jobs:
  nightly:
    runs-on: ubuntu-24.04
    # The checks install the packages of Debian 12, and need root for images, loop devices and network namespaces.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          # The API is compared with that of an earlier release.
          fetch-depth: 0
      - uses: ./.github/actions/prepare
      # The real cluster needs cgroups v1, which these runners lack.
      - run: .ci/nightly --skip kubelet/
      - if: always()
        uses: actions/upload-artifact@v6
        with: {name: nightly-results, path: target/cases, overwrite: true}
