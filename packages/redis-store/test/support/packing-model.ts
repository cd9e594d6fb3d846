/**
 * Packing and reading of one block as a model whose states can all be visited: each round trip to a server is a step, and
 * any actor may take the next one. An actor that takes no more has crashed, so that every state is also that after a crash.
 *
 * Fragments are bits; a set of them is a number. A chunk is named by what it covers, as content ids name it: the set of
 * chunks is a number with a bit for each such set.
 */

/** Deliberate violations of the rules. The model checker must detect each of them. */
export type Mistake =
  | "deletes before it writes"
  | "deletes what it has not read"
  | "does not look for its chunk"
  | "deletes the chunk that it has written"
  | "reads chunks first"
  | "takes a chunk that is gone for nothing"
  | "reads on at another server";

/** The actors and faults of one exploration. */
export interface Plan {
  readonly packers: number;
  /** Fragments that are there from the beginning, and those that come late, one by one. */
  readonly early: number;
  readonly late: number;
  readonly hasReader: boolean;
  /** Whether the early ones are in a chunk already. */
  readonly isPacked: boolean;
  /** Whether a replica may take over at any time. It has all acknowledged writes, and a prefix of the other changes. */
  readonly failsOver: boolean;
  readonly mistake?: Mistake;
}

export interface Exploration {
  readonly states: number;
  /** The first that was found, with the steps that lead to it; undefined when there is none. */
  readonly violation: string | undefined;
}

/** What a server holds. */
interface Server {
  readonly fragments: number;
  readonly chunks: number;
}

/** A packer or the reader: where it is, and what it has found. */
interface Actor {
  readonly at: Step;
  /** Which fragments were listed, and which of them were there when they were fetched. */
  readonly listed: number;
  readonly fetched: number;
  readonly chunks: number;
  /** For the reader: the fragments that were acknowledged before it began. */
  readonly required: number;
  /** The server on which the actor made its listing. */
  readonly server: number;
}

type Step = "list" | "fetch" | "list chunks" | "fetch chunks" | "write" | "replace" | "end";

interface State {
  readonly primary: Server;
  readonly replica: Server;
  /** How often a replica has taken over. */
  readonly server: number;
  readonly written: number;
  readonly acknowledged: number;
  readonly actors: readonly Actor[];
}

const idle: Actor = { at: "list", listed: 0, fetched: 0, chunks: 0, required: 0, server: 0 };

/** Visits all states that a plan can lead to. */
export function explore(plan: Plan): Exploration {
  const early = 2 ** plan.early - 1;
  const server: Server = plan.isPacked
    ? { fragments: 0, chunks: 2 ** early }
    : { fragments: early, chunks: 0 };
  const first: State = {
    primary: server,
    replica: server,
    server: 0,
    written: early,
    acknowledged: early,
    actors: Array.from({ length: plan.packers + (plan.hasReader ? 1 : 0) }, () => idle),
  };
  const before = new Map<string, readonly [string, string] | undefined>([[keyOf(first), undefined]]);
  const trace = (key: string): string => {
    const steps: string[] = [];
    for (let step = before.get(key); step !== undefined; step = before.get(step[0])) steps.unshift(step[1]);
    return steps.join("; ");
  };
  let pending = [first];
  while (pending.length > 0) {
    const next: State[] = [];
    for (const state of pending) {
      const key = keyOf(state);
      const wrong = violationOf(state);
      if (wrong !== undefined) return { states: before.size, violation: `${wrong}: ${trace(key)}` };
      for (const [what, after] of stepsFrom(state, plan)) {
        if (typeof after === "string")
          return { states: before.size, violation: `${after}: ${trace(key)}; ${what}` };
        const afterKey = keyOf(after);
        if (before.has(afterKey)) continue;
        before.set(afterKey, [key, what]);
        next.push(after);
      }
    }
    pending = next;
  }
  return { states: before.size, violation: undefined };
}

/** Returns the fragments that an atomic read of a server would find. */
function held({ fragments, chunks }: Server): number {
  let all = fragments;
  for (const set of chunksOf(chunks)) all |= set;
  return all;
}

function violationOf({ acknowledged, primary, written }: State): string | undefined {
  const all = held(primary);
  if ((acknowledged & ~all) !== 0) return "what was acknowledged is gone";
  return (all & ~written) === 0 ? undefined : "there is what was never written";
}

/** Yields each possible step with the resulting state, or with a description if the step violates an invariant. */
function* stepsFrom(state: State, plan: Plan): Generator<readonly [string, State | string]> {
  const { acknowledged, actors, primary, replica, written } = state;
  const all = 2 ** (plan.early + plan.late) - 1;
  const due = all & ~written;
  // One writer: the next fragment is written when the one before is acknowledged, which takes all copies.
  if (due !== 0 && written === acknowledged) {
    const fragment = due & -due;
    const after = { ...primary, fragments: primary.fragments | fragment };
    yield ["a write", { ...state, primary: after, written: written | fragment }];
  }
  const isCopied = (written & ~(held(primary) & held(replica))) === 0;
  if (written !== acknowledged && (!plan.failsOver || isCopied))
    yield ["its acknowledgement", { ...state, acknowledged: written }];
  // A write that was lost before it was acknowledged is written again.
  if (written !== acknowledged && (written & ~held(primary)) !== 0) {
    const after = { ...primary, fragments: primary.fragments | (written & ~acknowledged) };
    yield ["the write again", { ...state, primary: after }];
  }
  if (plan.failsOver) {
    if (keyOfServer(primary) !== keyOfServer(replica)) yield ["the replica", { ...state, replica: primary }];
    if (state.server === 0) yield ["another primary", { ...state, primary: replica, server: 1 }];
  }
  for (const [index, actor] of actors.entries()) {
    if (actor.at === "end") continue;
    const isReader = index >= plan.packers;
    const name = isReader ? "reader" : `packer ${index}`;
    const taken = isReader ? readStep(actor, state, plan) : packStep(actor, state, plan);
    if (typeof taken === "string") {
      yield [`${name}: ${actor.at}`, taken];
      continue;
    }
    const next = { ...state, ...taken, actors: actors.with(index, taken.actor) };
    yield [`${name}: ${actor.at}`, stateOf(next)];
  }
}

interface Taken {
  readonly actor: Actor;
  readonly primary?: Server;
}

/** Performs the next round trip of a packer or reader that reads a block. */
function lookStep(actor: Actor, { acknowledged, primary, server }: State, after: Step): Actor {
  const { fragments, chunks } = primary;
  switch (actor.at) {
    case "list":
      return { ...idle, at: "fetch", listed: fragments, required: acknowledged, server };
    case "fetch":
      return { ...actor, at: "list chunks", fetched: actor.listed & fragments };
    case "list chunks":
      return { ...actor, at: "fetch chunks", chunks };
    default:
      // If a listed chunk is gone, the read starts again.
      return (actor.chunks & ~chunks) === 0 ? { ...actor, at: after } : { ...actor, at: "list" };
  }
}

function packStep(actor: Actor, state: State, { mistake }: Plan): Taken {
  const { primary } = state;
  const covered = held({ fragments: actor.fetched, chunks: actor.chunks });
  const own = 2 ** covered;
  if (actor.at === "write") {
    if (covered === 0) return { actor: { ...idle, at: "end" } };
    const after = { ...primary, chunks: primary.chunks | own };
    if (mistake === "deletes before it writes") return { actor: { ...actor, at: "end" }, primary: after };
    return { actor: { ...actor, at: "replace" }, primary: after };
  }
  if (actor.at === "replace") {
    const at = mistake === "deletes before it writes" ? "write" : "end";
    const next: Actor = at === "end" ? { ...idle, at } : { ...actor, at };
    const isThere = (primary.chunks & own) !== 0;
    if (!isThere && mistake !== "does not look for its chunk" && at === "end") return { actor: next };
    const spared = mistake === "deletes the chunk that it has written" ? 0 : own;
    const goneChunks = actor.chunks & ~spared;
    const goneFragments = mistake === "deletes what it has not read" ? primary.fragments : actor.fetched;
    return {
      actor: next,
      primary: {
        fragments: primary.fragments & ~goneFragments,
        chunks: primary.chunks & ~goneChunks,
      },
    };
  }
  const next = lookStep(actor, state, mistake === "deletes before it writes" ? "replace" : "write");
  return { actor: next };
}

function readStep(actor: Actor, state: State, { mistake }: Plan): Taken | string {
  const { primary, server, written } = state;
  if (mistake === "reads chunks first" && actor.at === "list" && actor.listed === 0) {
    // What is listed stands for "the chunks have been read" here.
    return {
      actor: {
        ...idle,
        at: "fetch",
        listed: -1,
        chunks: primary.chunks,
        required: state.acknowledged,
        server,
      },
    };
  }
  if (mistake === "reads chunks first" && actor.listed === -1)
    return judge({ ...actor, fetched: primary.fragments }, written);
  const next = lookStep(actor, state, "end");
  // A read that begins again still owes what was acknowledged when it was asked.
  const asked = actor.at === "list" && actor.required === 0 ? next.required : actor.required;
  if (next.at === "list") {
    if (mistake !== "takes a chunk that is gone for nothing") return { actor: { ...next, required: asked } };
    return judge({ ...actor, chunks: actor.chunks & primary.chunks }, written);
  }
  if (next.at !== "end") return { actor: { ...next, required: asked } };
  if (server !== actor.server && mistake !== "reads on at another server")
    return { actor: { ...actor, at: "list" } };
  return judge({ ...next, required: asked }, written);
}

function judge({ chunks, fetched, required }: Actor, written: number): Taken | string {
  const answer = held({ fragments: fetched, chunks });
  if ((required & ~answer) !== 0) return "an answer misses what was acknowledged";
  if ((answer & ~written) !== 0) return "an answer has what was never written";
  return { actor: { ...idle, at: "end" } };
}

function* chunksOf(chunks: number): Generator<number> {
  for (let set = 0; 2 ** set <= chunks; set++) if (Math.floor(chunks / 2 ** set) % 2 === 1) yield set;
}

/** Returns only the state's fields, without those that a step added. */
function stateOf({ primary, replica, server, written, acknowledged, actors }: State): State {
  return { primary, replica, server, written, acknowledged, actors };
}

function keyOfServer({ fragments, chunks }: Server): string {
  return `${fragments}/${chunks}`;
}

function keyOf({ acknowledged, actors, primary, replica, server, written }: State): string {
  let key = `${keyOfServer(primary)} ${keyOfServer(replica)} ${server} ${written} ${acknowledged}`;
  for (const actor of actors)
    key += ` ${actor.at},${actor.listed},${actor.fetched},${actor.chunks},${actor.required},${actor.server}`;
  return key;
}
