# Copy this file to .github/workflows/drills.yml. Replace OWNER, and `main` by the tag or commit that you want.
name: drills
on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "0 2 * * *"
jobs:
  drills:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: OWNER/firedrill@main
        with:
          # The objectives and the accepted risks stand in firedrill.yaml.
          # The action runs `firedrill test --pull --known drill-failures`, and adds the baseline of the main branch.
          command: test
          arguments: --pull
          # A change runs fixed seeds, so that only the change can fail it. New seeds run at night.
          for: ${{ github.event_name == 'schedule' && '60m' || '' }}
