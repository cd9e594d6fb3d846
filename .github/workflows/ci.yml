name: CI
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  CI: "true"

jobs:
  # Runs all checks as a contributor does, on the Node version that the lockfile pins.
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      # The rolling upgrade test runs a released commit, so it needs the full history.
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 20
          cache: npm
      - uses: ./.github/actions/promql-scripts
      - uses: ./.github/actions/grafana-dashboards
      - run: bash .ci/run

  # Builds the packages once, on Node 24. The next job tests the sources and these builds on every supported Node version.
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - run: npm run build
      - run: npm run docs:api
      - uses: actions/upload-artifact@v7
        with:
          name: dist
          path: |
            packages/*/dist
            packages/proto/proto
            packages/broker-parts/*/dist
            packages/support/*/dist
            apps/*/dist
          retention-days: 7

  test:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        node: [22, 24, 26]
    env:
      MON_TOOLS_NODE: own
    steps:
      - uses: actions/checkout@v7
      # The pack test also runs some libraries on Node 20, which stays on PATH behind the next version.
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - uses: actions/download-artifact@v8
        with:
          name: dist
      - uses: ./.github/actions/promql-scripts
      - uses: ./.github/actions/grafana-dashboards
      # Each suite installs the programs that its tests need, such as Redis and Chromium.
      - run: npm test
      - run: npm run test:e2e
      - name: the packages built on 24 install, load and type-check
        run: node tools/run.mjs tools/release/pack-test.ts --no-build

  protocol:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - run: node tools/run.mjs buf lint
      - name: no breaking change against main
        if: github.event_name == 'pull_request'
        run: node tools/run.mjs buf breaking --against '.git#ref=refs/remotes/origin/main'
