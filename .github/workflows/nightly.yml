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
      - uses: ./.github/actions/grafana-dashboards
      # Simulated pods need user namespaces, which Ubuntu restricts.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      # The tests of the production guide, of full disks and of network faults need root.
      - run: sudo --preserve-env env "PATH=$PATH" HOME=/root bash -c 'chown -R root . && npm run test:full'
      - if: always()
        run: sudo chown -R "$USER" .
