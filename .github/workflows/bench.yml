name: Benchmarks
on:
  pull_request:

permissions:
  contents: read

concurrency:
  group: bench-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # Runs the benchmarks of the affected packages on base and head alternately, on one runner. A case fails when it is slower by
  # more than its noise bound: three standard deviations of the paired ratios, and at least 10% (tools/bench/verdict.ts).
  compare:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - name: compare with ${{ github.base_ref }}
        run: |
          set -o pipefail
          node tools/run.mjs tools/bench/compare.ts --base "origin/$GITHUB_BASE_REF" --rounds 7 | tee comparison.md
      - name: show the table
        if: always()
        run: grep '^|' comparison.md >> "$GITHUB_STEP_SUMMARY" || true
