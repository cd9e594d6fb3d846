import { definePackage } from "../../tools/build/define-package.ts";

export default definePackage([
  "src/index.ts",
  "src/wire.ts",
  "src/grpc.ts",
  "src/frames.ts",
  "src/otlp.ts",
  "src/check.ts",
]);
