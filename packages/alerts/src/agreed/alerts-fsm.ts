import { hash } from "node:crypto";
import { asNewerVersion } from "@mon/base/internal";
import type { Acknowledgement } from "../notify/acknowledgement.ts";
import type { Silence } from "../notify/silence.ts";
import {
  type AcknowledgementChange,
  type AlertsChange,
  agreedLimits,
  decodeAlertsCommand,
  encodeAlertsCommand,
  type RuleIds,
} from "./alerts-command.ts";

/** The outcome of a command. A rejected command has no effect. */
export type AlertsOutcome = { readonly ok: true } | { readonly ok: false; readonly reason: string };

/** How long a silence is kept after its end. */
const endedKeptMs = 86_400_000;
const snapshotVersion = 1;

/** Who made the last change, and when. */
export interface LastChange {
  readonly changedBy: string;
  readonly changedAtMs: number;
}

/** The last change of a rule file. */
interface FileChange extends LastChange {
  /** The last change of each rule whose author is known, by the rule's id. */
  readonly rules?: Readonly<Record<string, LastChange>>;
}

interface Snapshot {
  readonly version: number;
  readonly silences: readonly Silence[];
  readonly rules: readonly (readonly [name: string, text: string])[];
  /** The oldest first. It is omitted if empty, so that the hash equals that of members that do not know the field. */
  readonly acknowledgements?: readonly Acknowledgement[];
  /** It is omitted if empty too. */
  readonly ruleChanges?: readonly (readonly [name: string, FileChange])[];
}

/** The silences, acknowledgements and rules that the members of a cluster agree on, as a state machine for `@mon/raft`. */
export class AlertsFsm {
  readonly #changed: () => void;
  #silences = new Map<string, Silence>();
  #rules = new Map<string, string>();
  #acknowledgements = new Map<string, Acknowledgement>();
  #ruleChanges = new Map<string, FileChange>();

  /** @param changed - called after each change; must not throw */
  constructor(changed: () => void = () => {}) {
    this.#changed = changed;
  }

  /** All silences, including those that ended within the last day. */
  get silences(): readonly Silence[] {
    return [...this.#silences.values()];
  }

  /** The acknowledgements, by the fingerprints of their alerts. */
  get acknowledgements(): ReadonlyMap<string, Acknowledgement> {
    return this.#acknowledgements;
  }

  /** The contents of the rule files, by name. */
  get rules(): ReadonlyMap<string, string> {
    return this.#rules;
  }

  /** The last change of each rule file whose author is known. */
  get ruleChanges(): ReadonlyMap<string, FileChange> {
    return this.#ruleChanges;
  }

  /** @throws {Error} for a command of a newer version, which requires upgrading this member */
  apply(entries: readonly { readonly data: Uint8Array }[]): readonly AlertsOutcome[] {
    const outcomes = entries.map(({ data }): AlertsOutcome => {
      const command = decodeAlertsCommand(data);
      const reason = typeof command === "string" ? command : this.#apply(command.change, command.atMs);
      return reason === undefined ? { ok: true } : { ok: false, reason };
    });
    if (outcomes.some(({ ok }) => ok)) this.#changed();
    return outcomes;
  }

  /** The whole state as canonical JSON, which is used for snapshots and the state hash. */
  get text(): string {
    const silences = this.silences.toSorted((a, b) => (a.id < b.id ? -1 : 1));
    const rules = [...this.#rules].sort(([a], [b]) => (a < b ? -1 : 1));
    const acknowledgements = [...this.#acknowledgements.values()];
    return JSON.stringify({
      version: snapshotVersion,
      silences,
      rules,
      ...(acknowledgements.length > 0 && { acknowledgements }),
      ...(this.#ruleChanges.size > 0 && {
        ruleChanges: [...this.#ruleChanges].sort(([a], [b]) => (a < b ? -1 : 1)),
      }),
    } satisfies Snapshot);
  }

  /** Returns an independent copy without a listener, on which a command can be tried. */
  clone(): AlertsFsm {
    const copy = new AlertsFsm();
    copy.#silences = new Map(this.#silences);
    copy.#rules = new Map(this.#rules);
    copy.#acknowledgements = new Map(this.#acknowledgements);
    copy.#ruleChanges = new Map(this.#ruleChanges);
    return copy;
  }

  snapshot(): { chunks(): Iterable<Uint8Array> } {
    const bytes = Buffer.from(this.text);
    return {
      chunks: function* () {
        yield bytes;
      },
    };
  }

  /**
   * Replaces the state with a snapshot. An empty snapshot predates this state machine and restores an empty state.
   *
   * @throws {RangeError} for a snapshot of a newer version
   */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    this.#load(Buffer.concat(parts).toString() || new AlertsFsm().text);
  }

  /** Reads {@link text} from a source without a checksum, and validates each item. @throws {Error} if it is invalid */
  static fromText(text: string): AlertsFsm {
    const machine = new AlertsFsm();
    machine.#load(text);
    const check = (change: AlertsChange | AcknowledgementChange): void =>
      void encodeAlertsCommand({ atMs: 0, change });
    for (const silence of machine.silences) check({ type: "putSilence", silence });
    for (const [name, rules] of machine.rules) check({ type: "putRules", name, text: rules });
    for (const [name, file] of machine.ruleChanges)
      for (const { changedBy, changedAtMs } of [file, ...Object.values(file.rules ?? {})])
        if (typeof changedBy !== "string" || !Number.isSafeInteger(changedAtMs))
          throw new RangeError(`expected the author and the time of the last change of the rules ${name}`);
    for (const each of machine.acknowledgements.values())
      check({ ...each, type: "acknowledge", alerts: [each] });
    return machine;
  }

  #load(text: string): void {
    const {
      version,
      silences,
      rules,
      acknowledgements = [],
      ruleChanges = [],
    }: Snapshot = Object(JSON.parse(text));
    if (version > snapshotVersion) {
      throw asNewerVersion(
        new RangeError(
          `a newer version wrote this snapshot of alerts (${version}, and this one reads ${snapshotVersion}): upgrade this broker`,
        ),
      );
    }
    if (version !== snapshotVersion || ![silences, rules, acknowledgements, ruleChanges].every(Array.isArray))
      throw new RangeError("expected a version, and lists of silences and rules");
    this.#silences = new Map(silences.map((silence) => [silence.id, silence]));
    this.#rules = new Map(rules);
    this.#ruleChanges = new Map(ruleChanges);
    this.#acknowledgements = new Map(acknowledgements.map((each) => [each.fingerprint, each]));
    this.#changed();
  }

  /** Returns a hash of the state, as 16 hexadecimal digits. */
  hash(): string {
    return hash("sha256", this.text).slice(0, 16);
  }

  /** Applies a change. Returns the reason if it is rejected. */
  #apply(change: AlertsChange | AcknowledgementChange, atMs: number): string | undefined {
    if ("baseHash" in change && change.baseHash !== hash("sha256", this.#rules.get(change.name) ?? ""))
      return `the rules ${change.name} were changed at the same time: try again`;
    const last =
      change.changedBy === undefined ? undefined : { changedBy: change.changedBy, changedAtMs: atMs };
    switch (change.type) {
      case "putSilence": {
        for (const { id, endsAtMs } of this.silences)
          if (endsAtMs < atMs - endedKeptMs) this.#silences.delete(id);
        if (this.#silences.size >= agreedLimits.silences)
          return `there are ${agreedLimits.silences} silences already`;
        this.#silences.set(change.silence.id, { ...change.silence, ...last });
        return undefined;
      }
      case "endSilence": {
        const silence = this.#silences.get(change.id);
        if (silence === undefined) return `there is no silence ${change.id}`;
        // A future start is moved into the past, so that the silence never becomes active.
        const startsAtMs = Math.min(silence.startsAtMs, atMs - 1);
        this.#silences.set(change.id, {
          ...silence,
          startsAtMs,
          endsAtMs: Math.min(silence.endsAtMs, atMs),
          ...last,
        });
        return undefined;
      }
      case "putRules":
        if (!this.#rules.has(change.name) && this.#rules.size >= agreedLimits.ruleFiles)
          return `there are ${agreedLimits.ruleFiles} rule files already`;
        this.#rules.set(change.name, change.text);
        if (last === undefined) this.#ruleChanges.delete(change.name);
        else this.#noteAuthor(change.name, last, change.rules);
        return undefined;
      case "removeRules":
        this.#ruleChanges.delete(change.name);
        return this.#rules.delete(change.name) ? undefined : `there are no rules ${change.name}`;
      case "acknowledge":
      case "unacknowledge":
        this.#applyAcknowledgement(change, atMs);
        return undefined;
      default:
        return change satisfies never;
    }
  }

  #noteAuthor(name: string, last: LastChange, ids: RuleIds | undefined): void {
    const known = new Map(Object.entries(this.#ruleChanges.get(name)?.rules ?? {}));
    const rules =
      ids &&
      Object.fromEntries([
        ...ids.kept.flatMap((id) => (known.has(id) ? [[id, known.get(id)]] : [])),
        ...ids.changed.map((id) => [id, last]),
      ]);
    this.#ruleChanges.set(name, { ...last, ...(rules && { rules }) });
  }

  #applyAcknowledgement(change: AcknowledgementChange, atMs: number): void {
    const all = this.#acknowledgements;
    for (const { fingerprint, activeAtMs } of change.alerts) {
      if ((all.get(fingerprint)?.activeAtMs ?? activeAtMs) > activeAtMs) continue;
      all.delete(fingerprint);
      if (change.type === "unacknowledge") continue;
      const { createdAtMs = atMs, createdBy, comment, changedBy } = change;
      all.set(fingerprint, {
        fingerprint,
        activeAtMs,
        createdAtMs,
        createdBy,
        comment,
        ...(changedBy !== undefined && { changedBy }),
      });
      if (all.size > agreedLimits.acknowledgements) all.delete(all.keys().next().value!);
    }
  }
}
