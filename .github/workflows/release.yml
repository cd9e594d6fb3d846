name: Release
on:
  workflow_dispatch:
    inputs:
      publish:
        description: Publish for real; otherwise only show what would happen
        type: boolean
        default: false

permissions:
  contents: write
  # This workflow is the trusted publisher of each package, so npm accepts its OIDC identity instead of a token.
  id-token: write

concurrency: release

jobs:
  release:
    if: github.ref == 'refs/heads/main'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      # The pack test also runs some libraries on Node 20, which stays on PATH behind the next version.
      - uses: actions/setup-node@v7
        with:
          node-version: 20
      # Trusted publishing needs npm 11.5.1 or newer, which comes with Node 24. Do not set registry-url: npm would then look
      # for a token.
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - run: bash .ci/run
      - run: |
          git config user.name "github-actions[bot]"
          git config user.email "41898282+github-actions[bot]@users.noreply.github.com"
      - run: >-
          node tools/run.mjs tools/release/release.ts
          ${{ inputs.publish && '--publish' || '' }}
        env:
          NPM_CONFIG_PROVENANCE: "true"
      - if: inputs.publish
        run: git push --follow-tags
