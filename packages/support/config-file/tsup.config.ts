import { definePackage } from "../../../tools/build/define-package.ts";

export default definePackage(["src/index.ts", "src/text.ts", "src/yaml.ts"]);
