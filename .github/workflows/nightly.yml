name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # Long property runs, faults under load, comparisons with other programs: too long for each change.
  full:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    steps:
      # The test of rolling upgrades runs a released commit, and is skipped without it.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - run: npm run test:ci
      - run: npm run test:full
