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
          # Name the files of your deployment and your objectives. For a model, leave out --real --pull.
          scenarios: compose.yaml
          arguments: --real --pull --rto 30s --rpo 1s
          # Many more seeds at night.
          for: ${{ github.event_name == 'schedule' && '60m' || '2m' }}
