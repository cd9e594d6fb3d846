import { asNewerVersion, InvalidInputError } from "@mon/base/internal";
import type { Acknowledgement } from "../notify/acknowledgement.ts";
import type { Silence } from "../notify/silence.ts";

/** The author of a change. */
interface Authored {
  /** The identity that was verified. */
  readonly changedBy?: string | undefined;
}

/** A change to the replicated silences or rule files. */
export type AlertsChange = Authored &
  (
    | { readonly type: "putSilence"; readonly silence: Silence }
    /** Ends a silence at the command's timestamp. */
    | { readonly type: "endSilence"; readonly id: string }
    /** Creates or replaces the rule file with this name. */
    | ({
        readonly type: "putRules";
        readonly name: string;
        readonly text: string;
        readonly rules?: RuleIds | undefined;
      } & RulesCondition)
    | ({ readonly type: "removeRules"; readonly name: string } & RulesCondition)
  );

/** The ids of a file's rules. Version 0.5 ignores them, so set them only when all members are newer. */
export interface RuleIds {
  /** The rules that the change leaves as they are, which keep their authors. */
  readonly kept: readonly string[];
  /** The rules that the change adds or alters. */
  readonly changed: readonly string[];
}

interface RulesCondition {
  /**
   * The change is rejected unless the file has this SHA-256, in hexadecimal. A missing file counts as empty. Version 0.2 ignores the
   * condition, so set it only when all members are newer.
   */
  readonly baseHash?: string;
}

/** One occurrence of an alert. */
type Occurrence = Pick<Acknowledgement, "activeAtMs" | "fingerprint">;

/** A change to the acknowledgements. Version 0.2 rejects it, so propose it only when all members are newer. */
export type AcknowledgementChange = Authored &
  (
    | {
        readonly type: "acknowledge";
        readonly alerts: readonly Occurrence[];
        /** A restore sets the original time. Default: the command's timestamp. */
        readonly createdAtMs?: number;
        readonly createdBy: string;
        readonly comment: string;
      }
    /** Acknowledgements of later occurrences stay. */
    | { readonly type: "unacknowledge"; readonly alerts: readonly Occurrence[] }
  );

export interface AlertsCommand<Change = AlertsChange> {
  /** The proposer's clock when it proposed the command. */
  readonly atMs: number;
  readonly change: Change;
}

/** The version of commands that this code writes and reads. */
const alertsCommandVersion = 1;

/** Limits on the replicated state. They are not configurable, because members with different limits would diverge. */
export const agreedLimits = {
  silences: 10_000,
  acknowledgements: 10_000,
  matchers: 20,
  textCharacters: 1_000,
  ruleFiles: 100,
  ruleFileCharacters: 262_144,
} as const;

/** Encodes a command for the Raft log. @throws {RangeError} for an invalid change, which every member would reject */
export function encodeAlertsCommand({
  atMs,
  change,
}: AlertsCommand<AlertsChange | AcknowledgementChange>): Uint8Array {
  const problem = problemOf(change);
  if (problem !== undefined) throw new InvalidInputError(problem);
  return Buffer.from(JSON.stringify({ version: alertsCommandVersion, atMs, change }));
}

/**
 * Decodes a command, or returns the reason why it is invalid.
 *
 * @throws {Error} for a command of a newer version, which requires upgrading this member
 */
export function decodeAlertsCommand(
  bytes: Uint8Array,
): AlertsCommand<AlertsChange | AcknowledgementChange> | string {
  let json: { version?: unknown; atMs?: unknown; change?: unknown };
  try {
    json = Object(JSON.parse(Buffer.from(bytes).toString()));
  } catch (error) {
    return String(error);
  }
  const { version, atMs, change } = json;
  if (typeof version === "number" && version > alertsCommandVersion) {
    throw asNewerVersion(
      new Error(
        `a newer broker wrote a command of version ${version}, and this one reads ${alertsCommandVersion}: upgrade this broker`,
      ),
    );
  }
  if (!Number.isSafeInteger(atMs)) return "expected a time";
  const problem = problemOf(change);
  // The casts are safe, because every field has been validated.
  return problem ?? { atMs: atMs as number, change: change as AlertsChange | AcknowledgementChange };
}

function problemOf(change: unknown): string | undefined {
  const {
    type,
    silence,
    id,
    name,
    text,
    rules = { kept: [], changed: [] },
    alerts,
    createdAtMs = 0,
    createdBy,
    comment,
    changedBy = "",
  } = Object(change) as Readonly<Record<string, unknown>>;
  if (!isText(changedBy)) return `expected an identity of at most ${agreedLimits.textCharacters} characters`;
  switch (type) {
    case "putSilence":
      return silenceProblem(silence);
    case "endSilence":
      return isText(id, 1) ? undefined : "expected the id of a silence";
    case "putRules":
      if (typeof text !== "string" || text.length > agreedLimits.ruleFileCharacters)
        return `expected rules of at most ${agreedLimits.ruleFileCharacters} characters`;
      if (
        ![Object(rules).kept, Object(rules).changed].every(
          (ids) => Array.isArray(ids) && ids.every((each) => isText(each, 1)),
        )
      )
        return "expected lists of the ids of rules";
      return isText(name, 1) ? undefined : "expected a name for the rules";
    case "removeRules":
      return isText(name, 1) ? undefined : "expected the name of rules";
    case "acknowledge":
      if (!Number.isSafeInteger(createdAtMs)) return "expected the time of the acknowledgement";
      return isText(createdBy) && isText(comment)
        ? occurrencesProblem(alerts)
        : `expected author and comment of at most ${agreedLimits.textCharacters} characters`;
    case "unacknowledge":
      return occurrencesProblem(alerts);
    default:
      return "expected a known change";
  }
}

function silenceProblem(silence: unknown): string | undefined {
  const { id, matchers, startsAtMs, endsAtMs, createdBy, comment } = Object(silence) as Readonly<
    Record<string, unknown>
  >;
  if (!isText(id, 1) || !isText(createdBy) || !isText(comment)) {
    return `expected id, author and comment of at most ${agreedLimits.textCharacters} characters`;
  }
  if (
    !Number.isSafeInteger(startsAtMs) ||
    !Number.isSafeInteger(endsAtMs) ||
    (endsAtMs as number) <= (startsAtMs as number)
  ) {
    return "expected a silence that ends after it starts";
  }
  const { changedBy = "", changedAtMs = 0 } = Object(silence) as Readonly<Record<string, unknown>>;
  if (!isText(changedBy) || !Number.isSafeInteger(changedAtMs))
    return "expected the author and the time of its last change";
  const isList = Array.isArray(matchers) && matchers.length > 0 && matchers.length <= agreedLimits.matchers;
  return isList && matchers.every(isMatcher) ? undefined : `expected 1 to ${agreedLimits.matchers} matchers`;
}

function occurrencesProblem(alerts: unknown): string | undefined {
  const isValid =
    Array.isArray(alerts) &&
    alerts.length <= agreedLimits.acknowledgements &&
    alerts
      .map(Object)
      .every(({ fingerprint, activeAtMs }) => isText(fingerprint, 1) && Number.isSafeInteger(activeAtMs));
  return isValid
    ? undefined
    : `expected at most ${agreedLimits.acknowledgements} alerts, each with a fingerprint and a time`;
}

function isMatcher(matcher: unknown): boolean {
  const { label, type, value } = Object(matcher) as Readonly<Record<string, unknown>>;
  return isText(label, 1) && isText(value) && ["=", "!=", "=~", "!~"].includes(String(type));
}

function isText(value: unknown, lengthMin = 0): boolean {
  return (
    typeof value === "string" && value.length >= lengthMin && value.length <= agreedLimits.textCharacters
  );
}
