import { defineTests } from "../../tools/harness/define-tests.ts";

export default defineTests({ globalSetup: "test/support/global-setup.ts" });
