name: CI
on:
  push:
    # For a tag, the release workflow calls this one.
    branches: ["**"]
  pull_request:
  workflow_call:
permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    # The checks install the packages of Debian 12, and need root for images, loop devices and network namespaces.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/prepare
        with:
          cache: true
      - run: .ci/run
