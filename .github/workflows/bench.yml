name: Benchmarks
on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  # Each push is compared with the one before it, so none may be cancelled.
  group: bench-${{ github.event.pull_request.number || github.sha }}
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
      - name: compare with the base
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: |
          set -o pipefail
          # The first push of a branch has no earlier commit, and a forced push may have removed it.
          git cat-file -e "$BASE^{commit}" 2> /dev/null || BASE=HEAD~1
          node tools/run.mjs tools/bench/compare.ts --base "$BASE" --rounds 7 | tee comparison.md
      - name: show the table
        if: always()
        run: grep '^|' comparison.md >> "$GITHUB_STEP_SUMMARY" || true
