import { asNewerVersion, InvalidInputError } from "@mon/base/internal";
import { safeDefaultsSince } from "@mon/cluster";
import type { Entry, FSM, FsmSnapshot } from "@mon/raft";
import type { Collection, PartOutcome, SharedPart } from "../part.ts";

/** When the labels that 0.6.0 gives to OTLP streams and HA pairs replace those of earlier releases. It is decided once for a store. */
export interface LabelChange {
  /** Samples with this timestamp or a later one get the current labels. It is 0 for a store that began with them. */
  readonly sinceMs: number;
  /** Whether the store had exponential histograms in the classic form, which then stays the default. */
  readonly hasClassicHistograms: boolean;
}

function encode({ sinceMs, hasClassicHistograms }: LabelChange): string {
  return JSON.stringify({ version: 1, sinceMs, hasClassicHistograms });
}

/** @throws {InvalidInputError} for anything but the result of {@link encode} */
function decode(text: string): LabelChange {
  let fields: Readonly<Record<string, unknown>> = {};
  try {
    fields = Object(JSON.parse(text));
  } catch {
    // The error below also covers malformed JSON.
  }
  const { version, sinceMs, hasClassicHistograms } = fields;
  const isTime = typeof sinceMs === "number" && Number.isSafeInteger(sinceMs) && sinceMs >= 0;
  if (version === 1 && isTime && typeof hasClassicHistograms === "boolean")
    return { sinceMs, hasClassicHistograms };
  const error = new InvalidInputError("the change of labels is malformed, or a newer release wrote it");
  throw Number(version) > 1 ? asNewerVersion(error) : error;
}

/** The command with which a restore brings back the classic form. A broker never proposes it on its own, because a new store has no series. */
const restoredClassicForm: LabelChange = { sinceMs: 0, hasClassicHistograms: true };

/** The first command decides, and only a restore changes the result. */
function applied(state: LabelChange | undefined, command: LabelChange): LabelChange {
  if (state === undefined) return command;
  return encode(command) === encode(restoredClassicForm) ? { ...state, hasClassicHistograms: true } : state;
}

/** Commands and snapshots have the format of the file. */
class LabelChangeFsm implements FSM<PartOutcome> {
  state: LabelChange | undefined;

  apply(entries: readonly Pick<Entry, "data">[]): readonly PartOutcome[] {
    return entries.map(({ data }) => {
      try {
        this.state = applied(this.state, decode(Buffer.from(data).toString()));
        return { ok: true };
      } catch (error) {
        if (error instanceof RangeError) return { ok: false, reason: error.message };
        throw error;
      }
    });
  }

  snapshot(): FsmSnapshot {
    const chunks = this.state === undefined ? [] : [Buffer.from(encode(this.state))];
    return { chunks: () => chunks };
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(chunk);
    const text = Buffer.concat(parts).toString();
    this.state = text === "" ? undefined : decode(text);
  }

  hash(): string {
    return this.state === undefined ? "" : `${this.state.sinceMs}/${this.state.hasClassicHistograms}`;
  }
}

const labels: Collection<LabelChange | undefined, LabelChange> = {
  name: "labels",
  save: (state) => state && encode(state),
  additions(saved, state) {
    const command = decode(saved);
    return state === undefined ? [{ items: ["the change of labels"], command }] : [];
  },
};

/** Queries of restored histograms need new samples in the same form. */
const defaults: Collection<LabelChange | undefined, LabelChange> = {
  name: "defaults",
  restoredWith: "samples",
  save: (state) => (state?.hasClassicHistograms ? encode(restoredClassicForm) : undefined),
  additions: (saved, state) =>
    decode(saved).hasClassicHistograms && state?.hasClassicHistograms !== true
      ? [{ items: ["the classic form of exponential histograms"], command: restoredClassicForm }]
      : [],
};

/** The {@link LabelChange} of the store, which is undefined until it is decided. */
export const labelChangePart: SharedPart<LabelChangeFsm, LabelChange | undefined, LabelChange> = {
  number: 7,
  since: safeDefaultsSince,
  create: () => new LabelChangeFsm(),
  encode: (change) => Buffer.from(encode(change)),
  stateOf: ({ state }) => state,
  apply: applied,
  file: {
    name: "label-change.json",
    encode: (state) => (state === undefined ? [] : [encode(state)]),
    decode,
  },
  collections: [labels, defaults],
  onJoin: "ignore",
};
