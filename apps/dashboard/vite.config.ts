import { fileURLToPath } from "node:url";
import { defaultClientConditions, type UserConfig } from "vite";

const config: UserConfig = {
  base: "./",
  // Siblings resolve to their source, so that no package has to be built first.
  resolve: {
    conditions: ["@mon/source", ...defaultClientConditions],
    // `@mon/hashring` imports it for fingerprints, which the page does not compute.
    alias: { "node:crypto": fileURLToPath(new URL("src/no-crypto.ts", import.meta.url)) },
  },
  build: {
    target: "es2022",
    // Assets are not inlined, because a `data:` URL would need a wider content security policy.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    rolldownOptions: {
      // `@mon/promql` leads to modules of `@mon/store` that import these. The page uses none of them, so they leave the bundle.
      external: ["node:buffer", "node:zlib"],
      output: {
        // The libraries that the page loads at its start have their own chunk, which stays cached when only the page changes.
        codeSplitting: {
          groups: [
            { name: "libraries", test: /node_modules.*\.m?js$|\/packages\/.*\.ts$/, tags: ["$initial"] },
          ],
        },
      },
    },
  },
};

export default config;
