import { definePackage } from "../../../tools/build/define-package.ts";

export default definePackage([
  "src/index.ts",
  "src/node.ts",
  "src/address.ts",
  "src/snappy.ts",
  "src/exposition.ts",
]);
