import { hash } from "node:crypto";
import { InvalidInputError } from "@mon/base/internal";
import { safeDefaultsSince } from "@mon/cluster";
import type { Entry, FSM, FsmSnapshot } from "@mon/raft";
import * as z from "zod";
import type { Collection, PartOutcome, SharedPart } from "../part.ts";

/** Names and values, sorted by name. */
export type LabelPairs = readonly (readonly [string, string])[];

/** The external labels that a cluster treats as its own. They are absent until some are recorded, and may be empty. */
export interface OwnLabels {
  readonly labels?: LabelPairs | undefined;
}

/** Records labels if there are none yet. With `replaces`, it also records them otherwise. */
export interface RecordLabels {
  readonly labels: LabelPairs;
  readonly replaces?: true | undefined;
}

const pairs = z.array(z.tuple([z.string().min(1).max(1_024), z.string().min(1).max(4_096)])).max(64);
const stateSchema = z.strictObject({ format: z.literal(1), labels: pairs.nullable() });
const commandSchema = z.object({ labels: pairs, replaces: z.literal(true).optional() });

function parse<Value>(schema: z.ZodType<Value>, text: string): Value {
  try {
    return schema.parse(JSON.parse(text));
  } catch (cause) {
    const reason = cause instanceof z.ZodError ? z.prettifyError(cause) : String(cause);
    throw new InvalidInputError(`the external labels are malformed: ${reason}`, { cause });
  }
}

function textOf({ labels }: OwnLabels): string {
  return JSON.stringify({ format: 1, labels: labels ?? null });
}

function stateOf(text: string): OwnLabels {
  return { labels: parse(stateSchema, text).labels ?? undefined };
}

function apply(state: OwnLabels, { labels, replaces }: RecordLabels): OwnLabels {
  return state.labels === undefined || replaces ? { labels } : state;
}

/** The state machine of {@link externalLabelsPart}. */
export class OwnLabelsFsm implements FSM<PartOutcome> {
  state: OwnLabels = {};

  apply(entries: readonly Pick<Entry, "data">[]): readonly PartOutcome[] {
    return entries.map(({ data }) => {
      try {
        this.state = apply(this.state, parse(commandSchema, Buffer.from(data).toString()));
        return { ok: true };
      } catch (error) {
        return { ok: false, reason: (error as InvalidInputError).message };
      }
    });
  }

  snapshot(): FsmSnapshot {
    const bytes = Buffer.from(textOf(this.state));
    return { chunks: () => [bytes] };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const all: Uint8Array[] = [];
    for await (const chunk of chunks) all.push(chunk);
    this.state = all.length === 0 ? {} : stateOf(Buffer.concat(all).toString());
  }

  hash(): string {
    return hash("sha256", textOf(this.state)).slice(0, 16);
  }
}

/** A restore brings the labels with the samples, because they decide which agents continue the restored series. */
const externalLabels: Collection<OwnLabels, RecordLabels> = {
  name: "external labels",
  restoredWith: "samples",
  save: (state) => state.labels && textOf(state),
  *additions(saved, state) {
    const { labels } = stateOf(saved);
    if (labels === undefined || state.labels !== undefined) return;
    yield { command: { labels }, items: [`{${labels.map((pair) => pair.join("=")).join(", ")}}`] };
  },
};

/** The external labels that agents leave out of their series. */
export const externalLabelsPart: SharedPart<OwnLabelsFsm, OwnLabels, RecordLabels> = {
  number: 8,
  since: safeDefaultsSince,
  create: () => new OwnLabelsFsm(),
  encode: (command) => Buffer.from(JSON.stringify(parse(commandSchema, JSON.stringify(command)))),
  stateOf: ({ state }) => state,
  apply,
  file: { name: "external-labels.json", encode: (state) => [textOf(state)], decode: stateOf },
  collections: [externalLabels],
  onJoin: "ignore",
};
