name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Runs what is too slow for each change: long property tests, fault injection under load, and comparisons with other
  # programs.
  full:
    runs-on: ubuntu-latest
    # The suite stops itself after 300 minutes, and names the tests that were running.
    timeout-minutes: 320
    steps:
      # The rolling upgrade test runs a released commit, and is skipped without the full history.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - uses: ./.github/actions/promql-scripts
      - run: npm run test:full
