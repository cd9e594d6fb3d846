import type { MessageInitShape } from "@bufbuild/protobuf";
import type { SenderProgress, SenderQuestion } from "@mon/hostmgr/hosts";
import type { SenderViewSchema } from "@mon/proto/internal";
import { callPeers, type Peers } from "@mon/rpc";
import type { HostPeerClient } from "../host-cluster.ts";
import type { SenderView } from "./sender-log.ts";

export interface SenderProgressDeps extends Peers<HostPeerClient> {
  readonly viewOf: (question: SenderQuestion) => SenderView | undefined;
}

type Progress = Promise<ReadonlyMap<string, SenderProgress>>;

/** The timeout is short, because a host's lateness waits for the responses. */
const call = { timeoutMs: 1_000 } as const;
const questionsPerRequest = 1_000;

/** Asks all brokers about the senders of some hosts, since a sender's requests may reach any of them. Silent brokers are left out. */
export function senderProgress(deps: SenderProgressDeps, questions: readonly SenderQuestion[]): Progress {
  return askWithWitnesses((some) => ask(deps, some), questions);
}

/** A sender may seem silent only because its other hosts go to other brokers. They respond once a question names these hosts. */
export async function askWithWitnesses(
  askAll: (questions: readonly SenderQuestion[]) => Progress,
  questions: readonly SenderQuestion[],
): Progress {
  const progress = await askAll(questions);
  const informed = questions.flatMap((question) => {
    const { witnesses = [], quietMs = 0 } = progress.get(question.key) ?? {};
    const isOpen = question.witnesses.length === 0 && witnesses.length > 0 && quietMs > question.intervalMs;
    return isOpen ? { ...question, witnesses } : [];
  });
  return informed.length === 0 ? progress : new Map([...progress, ...(await askAll(informed))]);
}

async function ask(deps: SenderProgressDeps, questions: readonly SenderQuestion[]): Progress {
  const views = new Map<string, SenderView[]>();
  const add = (key: string, view: SenderView): unknown => views.set(key, [...(views.get(key) ?? []), view]);
  await callPeers(deps, call, async (peer, { nodeId, options }) => {
    for (let at = 0; at < questions.length; at += questionsPerRequest) {
      const part = questions
        .slice(at, at + questionsPerRequest)
        .map((each) => ({ ...each, witnesses: [...each.witnesses] }));
      for (const view of (await peer.getSenderViews({ nodeId, questions: part }, options)).views)
        add(view.key, { ...view, ownMs: view.ownMs });
    }
  });
  for (const question of questions) {
    const view = deps.viewOf(question);
    if (view !== undefined) add(question.key, view);
  }
  return new Map([...views].map(([key, all]) => [key, combined(all)]));
}

/** Returns this broker's views for another one. */
export function viewMessages(
  viewOf: SenderProgressDeps["viewOf"],
  questions: readonly SenderQuestion[],
): MessageInitShape<typeof SenderViewSchema>[] {
  return questions.flatMap((question) => {
    const view = viewOf(question);
    if (view === undefined) return [];
    const { ownMs, witnesses, ...rest } = view;
    return { ...rest, key: question.key, witnesses: [...witnesses], ...(ownMs !== undefined && { ownMs }) };
  });
}

/** Combines the views of the brokers. The sender is as far as any has seen it get, unless one has seen a queue that lags. */
export function combined(all: readonly SenderView[]): SenderProgress {
  const known = all.filter(({ isGuess }) => !isGuess);
  // Hosts that are grouped by their sender's name are one group on all brokers.
  const isByName = known.length > 0 && known.every((view) => view.isByName);
  const views = known.length === 0 ? all : all.filter((view) => !view.isGuess || (isByName && view.isByName));
  const latest = views.toSorted((a, b) => a.quietMs - b.quietMs);
  const least = (ageOf: (view: SenderView) => number): number => Math.min(...views.map(ageOf));
  const ownMs = least((view) => view.ownMs ?? Number.POSITIVE_INFINITY);
  return {
    sender: latest[0]!.sender,
    witnesses: latest.find(({ witnesses }) => witnesses.length > 0)?.witnesses ?? [],
    quietMs: latest[0]!.quietMs,
    behindMs: Math.max(
      least(({ aheadMs }) => aheadMs),
      ...views.map(({ laggingMs }) => laggingMs),
    ),
    ownMs: Number.isFinite(ownMs) ? ownMs : undefined,
    newestMs: least(({ newestMs }) => newestMs),
    resumedMs: least(({ resumedMs }) => resumedMs),
  };
}
