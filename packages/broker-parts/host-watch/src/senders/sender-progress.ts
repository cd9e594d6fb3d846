import type { MessageInitShape } from "@bufbuild/protobuf";
import type { SenderProgress, SenderQuestion } from "@mon/hostmgr/hosts";
import type { SenderViewSchema } from "@mon/proto/internal";
import { callPeers, type Peers } from "@mon/rpc";
import type { HostPeerClient } from "../host-cluster.ts";
import type { SenderView } from "./sender-log.ts";

export interface SenderProgressDeps extends Peers<HostPeerClient> {
  readonly viewOf: (question: SenderQuestion) => SenderView | undefined;
}

/** The timeout is short, because a host's lateness waits for the responses. */
const call = { timeoutMs: 1_000 } as const;
const questionsPerRequest = 1_000;

/** Asks all brokers about the senders of some hosts, since a sender's requests may reach any of them. Silent brokers are left out. */
export async function senderProgress(
  deps: SenderProgressDeps,
  questions: readonly SenderQuestion[],
): Promise<ReadonlyMap<string, SenderProgress>> {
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
  const views = all.some(({ isGuess }) => !isGuess) ? all.filter(({ isGuess }) => !isGuess) : all;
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
