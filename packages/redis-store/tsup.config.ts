import { definePackage } from "../../tools/build/define-package.ts";

// The encoder thread needs its own entry point, next to the index.
export default definePackage(["src/encoder-worker.ts"]);
