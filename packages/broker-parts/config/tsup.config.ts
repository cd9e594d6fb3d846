import { definePackage } from "../../../tools/build/define-package.ts";

export default definePackage([
  "src/index.ts",
  "src/address.ts",
  "src/text.ts",
  "src/versions.ts",
  "src/yaml.ts",
]);
