import {
  type Acknowledgement,
  type AcknowledgementChange,
  type AlertsChange,
  type AlertsCommand,
  AlertsFsm,
  encodeAlertsCommand,
  type Silence,
} from "@mon/alerts/internal";
import { InvalidInputError } from "@mon/base/internal";
import type { Collection, SharedPart } from "../part.ts";

type Command = AlertsCommand<AlertsChange | AcknowledgementChange>;
type Items = Pick<AlertsFsm, "rules" | "silences" | "acknowledgements">;

const format = 1;

/** The silences that have not ended. */
const silences: Collection<Items, Command> = {
  name: "silences",
  restoredWith: "state",
  save: (state, nowMs) => encodeItems(state.silences.filter(({ endsAtMs }) => endsAtMs > nowMs)),
  additions(saved, state, { nowMs }) {
    const known = new Set(state.silences.map(({ id }) => id));
    return decodeItems<Silence>(saved)
      .filter(({ id, endsAtMs }) => endsAtMs > nowMs && !known.has(id))
      .map((silence) => ({
        items: [describe(silence)],
        command: { atMs: nowMs, change: { type: "putSilence", silence } },
      }));
  },
};

/** A copied acknowledgement has no effect unless the same occurrence of its alert is still firing. */
const acknowledgements: Collection<Items, Command> = {
  name: "acknowledgements",
  restoredWith: "state",
  save: (state) => encodeItems([...state.acknowledgements.values()]),
  *additions(saved, state, { nowMs }) {
    const missing = decodeItems<Acknowledgement>(saved).filter(
      ({ fingerprint }) => !state.acknowledgements.has(fingerprint),
    );
    // One request may have acknowledged thousands of alerts, and one command adds them.
    const requests = Map.groupBy(missing, (each) =>
      JSON.stringify([each.createdAtMs, each.createdBy, each.comment, each.changedBy]),
    );
    for (const all of requests.values()) {
      const { createdAtMs, createdBy, comment, changedBy } = all[0]!;
      const alerts = all.map(({ fingerprint, activeAtMs }) => ({ fingerprint, activeAtMs }));
      yield {
        items: all.map(({ fingerprint }) => `${fingerprint} by ${createdBy} ${comment}`),
        command: {
          atMs: nowMs,
          change: { type: "acknowledge", alerts, createdAtMs, createdBy, comment, changedBy },
        },
      };
    }
  },
};

/** The rule files that were applied through the API. */
const rules: Collection<Items, Command> = {
  name: "rules",
  restoredWith: "state",
  save: (state) => encodeItems(Array.from(state.rules, ([name, text]) => ({ name, text }))),
  additions: (saved, state, { nowMs }) =>
    decodeItems<{ name: string; text: string }>(saved)
      .filter(({ name }) => !state.rules.has(name))
      .map(({ name, text }) => ({
        items: [name],
        command: { atMs: nowMs, change: { type: "putRules", name, text } },
      })),
};

/** Silences come before rules, so that a copied rule does not notify of a silenced alert. */
export const alertCollections: readonly Collection<Items, Command>[] = [silences, rules, acknowledgements];

export const alertsPart: SharedPart<AlertsFsm, AlertsFsm, Command, undefined> = {
  number: 3,
  since: 3,
  create: (changed) => new AlertsFsm(() => changed(undefined)),
  encode: encodeAlertsCommand,
  stateOf: (machine) => machine,
  apply(state, command) {
    const next = state.clone();
    const [outcome] = next.apply([{ data: encodeAlertsCommand(command) }]);
    if (outcome?.ok === false) throw new InvalidInputError(outcome.reason);
    return next;
  },
  file: { name: "alerts.json", encode: ({ text }) => [text], decode: AlertsFsm.fromText },
  collections: alertCollections,
  // The silence of a test broker must not mute a production cluster.
  onJoin: "offer",
};

function describe({ id, matchers, comment }: Silence): string {
  const selector = matchers.map(({ label, type, value }) => `${label}${type}${JSON.stringify(value)}`);
  return `${id} {${selector.join(", ")}} ${comment}`;
}

export function encodeItems(items: readonly object[]): string | undefined {
  return items.length === 0 ? undefined : JSON.stringify({ format, items });
}

/** The fields of each item are validated when it is proposed. */
export function decodeItems<Item>(saved: string): Item[] {
  const { format: found, items } = Object(JSON.parse(saved));
  if (found !== format || !Array.isArray(items))
    throw new InvalidInputError(`expected a list of format ${format}, got format ${found}`);
  return items.map(Object);
}
