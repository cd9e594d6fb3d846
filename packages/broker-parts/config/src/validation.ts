import { redacted, shownName, shownValue } from "@mon/config-file/internal";
import type { Given } from "./given.ts";
import type { ProblemList } from "./problem-list.ts";
import type { Setting } from "./setting.ts";
import type { ValueType } from "./value-type.ts";

/** A validated value and where it came from. */
export type Settled = Omit<Setting, "path">;

/**
 * Validates what a layer gives for a key; each issue becomes a problem at its own path and line.
 *
 * @returns undefined when there was a problem
 */
export function checked(given: Given, problems: ProblemList): Settled | undefined {
  const { path, key } = given.entry.schemaKey;
  const { origin } = given;
  const secret = key.options.secret === true;
  const one = withWrittenTexts(given);
  const result = key.type.check.safeParse(one.raw);
  if (result.success) {
    const source = one.sourceAt([]);
    if (!secret || result.data !== redacted) return { value: result.data, origin, source };
    problems.add({ path, value: redacted, expected: "the secret itself", origin, source });
    return undefined;
  }
  const reported = new Set<string>();
  for (const issue of result.error.issues) {
    const unknownNames = issue.code === "unrecognized_keys" ? issue.keys : undefined;
    for (const steps of unknownNames?.map((name) => [...issue.path, name]) ?? [issue.path]) {
      const at = path + shownSteps(steps);
      if (reported.has(at)) continue;
      reported.add(at);
      const value = secret ? redacted : shownValue(shownPart(key.type, valueAt(one.raw, steps)));
      problems.add(
        {
          path: at,
          value: unknownNames === undefined ? value : "an unknown key",
          expected: issue.message,
          origin,
          source: one.sourceAt(steps),
        },
        path,
      );
    }
  }
  return undefined;
}

/**
 * Where a string is expected, replaces a YAML number or boolean with its source text. `0123456789` and `72044e0` are valid names
 * and passwords.
 */
function withWrittenTexts(given: Given): Given {
  const { entry, writtenAt } = given;
  if (writtenAt === undefined) return given;
  let { raw } = given;
  for (const issue of entry.schemaKey.key.type.check.safeParse(raw).error?.issues ?? []) {
    if (issue.code !== "invalid_type" || issue.expected !== "string") continue;
    const written = writtenAt(issue.path);
    if (written !== undefined) raw = replacedAt(raw, issue.path, written);
  }
  return { ...given, raw };
}

/** Returns a copy of `value` in which the member at `path` is replaced. The member must exist. */
function replacedAt(value: unknown, [step, ...rest]: readonly PropertyKey[], by: unknown): unknown {
  if (step === undefined) return by;
  const copy = Array.isArray(value) ? [...value] : { ...(value as Record<PropertyKey, unknown>) };
  return Object.assign(copy, { [step]: replacedAt(Reflect.get(copy, step), rest, by) });
}

function shownPart(type: ValueType<unknown>, raw: unknown): unknown {
  return typeof raw === "string" && type.shown !== undefined ? type.shown(raw) : raw;
}

function shownSteps(steps: readonly PropertyKey[]): string {
  return steps
    .map((step) => (typeof step === "number" ? `[${step}]` : `.${shownName(String(step))}`))
    .join("");
}

function valueAt(raw: unknown, steps: readonly PropertyKey[]): unknown {
  return steps.reduce<unknown>(
    (value, step) =>
      typeof value === "object" && value !== null && Object.hasOwn(value, step)
        ? (value as Record<PropertyKey, unknown>)[step]
        : undefined,
    raw,
  );
}
