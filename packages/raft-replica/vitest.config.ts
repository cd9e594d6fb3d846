import { defineTests } from "../../tools/harness/define-tests.ts";

export default defineTests();
