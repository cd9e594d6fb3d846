import { definePackage } from "../../../tools/build/define-package.ts";

// The worker thread has its own entry point, next to the index.
export default definePackage(["src/chunk-worker.ts"]);
