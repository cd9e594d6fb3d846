/** Edits of single rules, for the broker. This is not a stable API. */
export { editRuleFile } from "../rules/edit-rule-file.ts";
