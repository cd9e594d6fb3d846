import { startMs } from "../support/start-time.ts";
import { intervalMs, leadMs, repeatMs } from "./scenario.ts";
import type { Message } from "./simulated-cluster.ts";
import type { History } from "./simulation.ts";

/** The bound of P17: 10 s to notice a death, 15 s for a sender's turn, and three intervals. */
const boundMs = 25_000 + 3 * intervalMs;
/** How long the other brokers need to learn of a notification. */
const exchangeMs = 2_000;

/** Compares what the receiver got with what the oracle sent. Returns a sentence for each difference that P17 does not allow. */
export function violationsOf(history: History): string[] {
  const alerts = new Set([...history.oracle, ...history.messages].map(({ alert }) => alert));
  return [...alerts].flatMap((alert) => {
    const about = (all: readonly Message[]): Message[] => all.filter((each) => each.alert === alert);
    const own = { ...history, messages: about(history.messages), oracle: about(history.oracle) };
    const found = [...missedStates(own), ...wrongMessages(own), ...missedRepeats(own)];
    return found.map(
      (text) => `${alert}: ${text}; got ${traceOf(own.messages)}; the oracle sent ${traceOf(own.oracle)}`,
    );
  });
}

/** The receiver knows each state that the oracle has held for the bound, while samples could be stored. */
function* missedStates({ messages, oracle, held, partial, split, endMs }: History): Generator<string> {
  for (let atMs = startMs + boundMs; atMs < endMs; atMs += intervalMs) {
    const fromMs = atMs - boundMs;
    const isFiring = stateAt(oracle, atMs);
    if (hadState(oracle, !isFiring, fromMs, atMs + leadMs) || overlaps(held, fromMs, atMs)) continue;
    if (!isFiring && overlaps(partial, fromMs, atMs)) continue;
    // During a partition, the other side may repeat an alert after its end was sent.
    const changedAtMs = oracle.findLast((each) => each.atMs <= atMs)?.atMs ?? 0;
    const sinceMs = !isFiring && overlaps(split, fromMs, atMs) ? changedAtMs - leadMs : atMs;
    if (!hadState(messages, isFiring, sinceMs, atMs))
      return yield `it was not ${isFiring ? "firing" : "resolved"} at ${secondOf(atMs)}`;
  }
}

/** Nothing fires or resolves unless it did at the oracle, and only a partition or a death causes duplicates. */
function* wrongMessages({ messages, oracle, held, partial, split, ended }: History): Generator<string> {
  for (const [i, { atMs, alert, isFiring, sender }] of messages.entries()) {
    const last = messages[i - 1];
    const fromMs = atMs - boundMs;
    const at = `${isFiring ? "firing" : "resolved"} at ${secondOf(atMs)}`;
    if (last === undefined && !isFiring) {
      // If all brokers stop while an alert fires, none knows whether it was notified, so the resolved notification is sent.
      const isInDoubt = ended.some((ms) => ms < atMs && hadState(oracle, true, ms - boundMs, ms + leadMs));
      if (!isInDoubt) yield `only ${at}`;
    } else if (last !== undefined && alert === "Acknowledged") yield `${at} despite the acknowledgement`;
    else if (last?.isFiring === isFiring) {
      const isRepeat = isFiring && atMs - last.atMs >= repeatMs;
      const isNewOccurrence = hadState(oracle, !isFiring, last.atMs - boundMs, atMs + leadMs);
      if (!isRepeat && !isNewOccurrence && !overlaps(split, last.atMs - exchangeMs, atMs))
        yield `${at} is a duplicate`;
    } else if (!hadState(oracle, isFiring, fromMs, atMs + leadMs)) {
      // A broker that is cut off or held sends the states from before that time.
      const starts = startsOfRun([...split, ...held], atMs);
      const isFrozen =
        (sender !== last?.sender || overlaps(held, fromMs, atMs)) &&
        starts.some((ms) => hadState(oracle, isFiring, ms - boundMs, ms + leadMs));
      const isCutOffRepeat =
        sender !== last?.sender &&
        overlaps(split, fromMs, atMs) &&
        hadState(messages, true, starts[0]! - exchangeMs, atMs - 1);
      if (!isFiring || !(isFrozen || isCutOffRepeat || overlaps(partial, fromMs, atMs)))
        yield `${at} is false`;
    }
  }
}

/** An alert that always fires keeps repeating, as long as any process survives. */
function* missedRepeats({ messages, blank, endMs }: History): Generator<string> {
  for (const [i, { alert, atMs }] of messages.entries()) {
    const nextMs = messages[i + 1]?.atMs ?? endMs;
    if (alert === "Repeated" && nextMs - atMs > repeatMs + boundMs && !overlaps(blank, atMs, nextMs))
      yield `it was not repeated after ${secondOf(atMs)}`;
  }
}

function stateAt(messages: readonly Message[], atMs: number): boolean {
  return messages.findLast((each) => each.atMs <= atMs)?.isFiring ?? false;
}

function hadState(messages: readonly Message[], isFiring: boolean, fromMs: number, toMs: number): boolean {
  const times = messages.filter((each) => each.isFiring === isFiring).map(({ atMs }) => atMs);
  return stateAt(messages, fromMs) === isFiring || overlaps(times, fromMs, toMs);
}

function overlaps(times: readonly number[], fromMs: number, toMs: number): boolean {
  return times.some((ms) => ms >= fromMs && ms <= toMs);
}

/**
 * Returns the start of the consecutive seconds that end at a time, and then the end of each short gap between them. Rules may or
 * may not have been evaluated in such a gap.
 */
function startsOfRun(seconds: readonly number[], endMs: number): number[] {
  let fromMs = endMs;
  while (overlaps(seconds, fromMs - 2 * intervalMs, fromMs - 1)) fromMs -= 1_000;
  return [fromMs, ...seconds.filter((ms) => ms > fromMs && ms <= endMs && !seconds.includes(ms - 1_000))];
}

function traceOf(messages: readonly Message[]): string {
  return messages
    .map(({ isFiring, atMs, sender }) => `${isFiring ? "+" : "-"}${secondOf(atMs)}${sender}`)
    .join(" ");
}

function secondOf(atMs: number): number {
  return Math.round((atMs - startMs) / 1_000);
}
