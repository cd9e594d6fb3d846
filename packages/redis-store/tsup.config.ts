import { definePackage } from "../../tools/build/define-package.ts";

// The encoder thread needs its own entry point, next to the index.
export default definePackage(["src/index.ts", "src/encoder-worker.ts"]);
