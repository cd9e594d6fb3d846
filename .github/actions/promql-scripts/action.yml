name: PromQL scripts
description: Checks out Prometheus's PromQL test scripts, and sets PROMQLTEST_DIR for the following steps.

runs:
  using: composite
  steps:
    - uses: actions/checkout@v7
      with:
        repository: prometheus/prometheus
        # packages/promql/test/not-supported.txt refers to the line numbers of this commit.
        ref: d15adb9ad7e5d9fbde3a9a8f30200593a5a14d86
        path: .mon/promql-scripts
        persist-credentials: false
        sparse-checkout-cone-mode: false
        # The excluded scripts test recent and experimental features of Prometheus.
        sparse-checkout: |
          /promql/promqltest/testdata/*.test
          !duration_expression.test
          !extended_vectors.test
          !fill-modifier.test
          !info.test
          !name_label_dropping.test
          !start_timestamps.test
          !type_and_unit.test
    - shell: bash
      run: echo "PROMQLTEST_DIR=$GITHUB_WORKSPACE/.mon/promql-scripts/promql/promqltest/testdata" >> "$GITHUB_ENV"
