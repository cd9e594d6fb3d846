import { Code } from "@connectrpc/connect";
import type { Acknowledgement, AlertsChange, Silence } from "@mon/alerts/agreed";
import type { AlertAgreement } from "./agreement.ts";
import { refusing } from "./refusing.ts";

/** A part of the alerting state in backups. */
export interface AlertBackup {
  readonly name: string;
  /** Returns the items as JSON, or undefined if there are none. */
  save(): string | undefined;
  /** Adds the saved items that are missing, and returns their number. */
  restore(saved: string, options: { readonly dryRun: boolean }): Promise<number>;
}

const format = 1;

/** Saves and restores the rule files that were applied through the API. A file is restored if its name is not in use. */
export function createRulesBackup(agreement: AlertAgreement): AlertBackup {
  return {
    name: "rules",
    save: () => encode(Array.from(agreement.machine.rules, ([name, text]) => ({ name, text }))),
    async restore(saved, { dryRun }) {
      const missing = decode<{ name: string; text: string }>(saved).filter(
        ({ name }) => !agreement.machine.rules.has(name),
      );
      if (!dryRun)
        for (const { name, text } of missing) await propose(agreement, { type: "putRules", name, text });
      return missing.length;
    },
  };
}

/** Saves and restores the silences that have not ended. */
export function createSilencesBackup(agreement: AlertAgreement, now: () => number): AlertBackup {
  const isCurrent = ({ endsAtMs }: Silence): boolean => endsAtMs > now();
  return {
    name: "silences",
    save: () => encode(agreement.machine.silences.filter(isCurrent)),
    async restore(saved, { dryRun }) {
      const known = new Set(agreement.machine.silences.map(({ id }) => id));
      const missing = decode<Silence>(saved).filter(
        (silence) => isCurrent(silence) && !known.has(silence.id),
      );
      if (!dryRun) for (const silence of missing) await propose(agreement, { type: "putSilence", silence });
      return missing.length;
    },
  };
}

/** Saves and restores acknowledgements. A restored one has no effect unless the same occurrence of its alert is still firing. */
export function createAcknowledgementsBackup(agreement: AlertAgreement): AlertBackup {
  return {
    name: "acknowledgements",
    save: () => encode([...(agreement.machine.acknowledgements?.values() ?? [])]),
    async restore(saved, { dryRun }) {
      const missing = decode<Acknowledgement>(saved).filter(
        ({ fingerprint }) => agreement.machine.acknowledgements?.has(fingerprint) === false,
      );
      if (dryRun) return missing.length;
      // One request may have acknowledged thousands of alerts, and one command restores them.
      const requests = Map.groupBy(missing, (each) =>
        JSON.stringify([each.createdAtMs, each.createdBy, each.comment]),
      );
      for (const all of requests.values()) {
        const { createdAtMs, createdBy, comment } = all[0]!;
        const alerts = all.map(({ fingerprint, activeAtMs }) => ({ fingerprint, activeAtMs }));
        const change = { type: "acknowledge", alerts, createdAtMs, createdBy, comment } as const;
        await refusing(Code.InvalidArgument, async () => await agreement.proposeAcknowledgement?.(change));
      }
      return missing.length;
    },
  };
}

function propose(agreement: AlertAgreement, change: AlertsChange): Promise<void> {
  return refusing(Code.InvalidArgument, () => agreement.propose(change));
}

function encode(items: readonly object[]): string | undefined {
  return items.length === 0 ? undefined : JSON.stringify({ format, items });
}

/** The fields of each item are validated when it is proposed. */
function decode<Item>(saved: string): Item[] {
  const { format: found, items } = Object(JSON.parse(saved));
  if (found !== format || !Array.isArray(items))
    throw new RangeError(`expected a list of format ${format}, got format ${found}`);
  return items.map(Object);
}
