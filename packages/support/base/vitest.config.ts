import { defineTests } from "../../../tools/build/define-tests.ts";

export default defineTests({});
