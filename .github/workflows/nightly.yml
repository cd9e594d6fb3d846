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
    timeout-minutes: 360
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
