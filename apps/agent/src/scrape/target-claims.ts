import { isLocalAddress } from "@mon/base/internal";
import type { MonClient } from "@mon/client";
import { labelsKey, type Target } from "@mon/prometheus-config";
import type { Claimant } from "../claims/claimant.ts";
import { digestOf, rulesDigestOf } from "./group/identity.ts";
import type { Naming } from "./naming.ts";
import type { TargetStatus } from "./scrape-loop.ts";
import { storedLabels } from "./series-labels.ts";

/** The dependencies of {@link TargetClaims}. */
export interface TargetClaimsDeps {
  readonly claimant: Pick<Claimant, "runId" | "setTargets" | "decided" | "holderOf">;
  readonly callClaims: MonClient["callClaims"];
  readonly naming: Pick<Naming, "formerTargets">;
  readonly hostId: string;
  readonly scrapeGroup: string;
}

interface Question {
  readonly former: Target;
  readonly target: Target;
  readonly answer: (isOpen: boolean) => void;
}

/** A series without a stale marker is current for five minutes, so later there is nothing to end. */
const lookbackMs = 300_000;
const questionsMax = 100;
const timeoutMs = 3_000;

/** Claims an agent's targets, and finds the series that they had under earlier labels. */
export class TargetClaims {
  readonly #deps: TargetClaimsDeps;
  readonly #keys = new WeakMap<Target, string>();
  /** Each target has at most three questions waiting. */
  readonly #questions: Question[] = [];
  #isAsking = false;
  #renamedMs = performance.now();

  constructor(deps: TargetClaimsDeps) {
    this.#deps = deps;
  }

  /** Replaces the claimed targets. */
  follow(active: readonly TargetStatus[]): void {
    const keysOf = (isShared: boolean): string[] =>
      active
        .filter(({ sharedId }) => (sharedId !== undefined) === isShared)
        .map(({ target }) => this.#keyOf(target));
    this.#deps.claimant.setTargets(keysOf(false), keysOf(true));
  }

  /** Call this when the labels of targets have changed. */
  noteRenaming(): void {
    this.#renamedMs = performance.now();
  }

  /** Whether another agent with this agent's host id writes a target. */
  isHeldByTwin(target: Target): boolean {
    return this.#deps.claimant.holderOf(this.#keyOf(target))?.hostId === this.#deps.hostId;
  }

  /** Returns why a target must not be scraped, or undefined. For a new target, it first waits for the broker's response. */
  async refusalOf(target: Target): Promise<string | undefined> {
    const { claimant, hostId } = this.#deps;
    const key = this.#keyOf(target);
    await claimant.decided(key);
    const holder = claimant.holderOf(key);
    if (holder === undefined) return undefined;
    if (holder.hostId === hostId)
      return `refused: another agent with the host id ${hostId} already writes these series; give each machine its own --host-id`;
    const remedy = isLocalAddress(target.labels.instance ?? "")
      ? "start both with --rename-localhost"
      : "give different sites their own external_labels, or put the agents of one site into the same --scrape-group";
    return `refused: another agent, ${holder.hostId}, already writes these series; ${remedy}`;
  }

  /** Returns a target under those earlier labels whose series have not ended, and that no other agent writes. */
  async formerTargets(target: Target): Promise<Target[]> {
    if (performance.now() - this.#renamedMs > lookbackMs) return [];
    const candidates = this.#deps.naming.formerTargets(target);
    const answers = candidates.map(
      (former) => new Promise<boolean>((answer) => this.#questions.push({ former, target, answer })),
    );
    if (!this.#isAsking) void this.#ask();
    const areOpen = await Promise.all(answers);
    return candidates.filter((_, i) => areOpen[i]);
  }

  async #ask(): Promise<void> {
    const { claimant, callClaims, scrapeGroup } = this.#deps;
    this.#isAsking = true;
    while (this.#questions.length > 0) {
      const questions = this.#questions.splice(0, questionsMax);
      const targets = questions.map(({ former, target }) => ({
        key: this.#keyOf(former),
        formerLabels: storedLabels(former),
        labels: storedLabels(target),
      }));
      const request = { runId: claimant.runId, scrapeGroup, targets };
      const response = await callClaims(
        (calls, options) => calls.findFormerSeries(request, options),
        timeoutMs,
      ).catch(() => undefined);
      // Scrapes do not wait for a broker that fails. Their former series then end after five minutes.
      if (response === undefined) questions.push(...this.#questions.splice(0));
      for (const [i, { answer }] of questions.entries()) answer(response?.indexes.includes(i) ?? false);
    }
    this.#isAsking = false;
  }

  /** Targets with equal labels have different series if their paths or their rules differ. */
  #keyOf(target: Target): string {
    const known = this.#keys.get(target);
    if (known !== undefined) return known;
    const { url, rules, hostId, labels } = target;
    const digest = digestOf(
      `${labelsKey({ labels: storedLabels(target) })} ${url.pathname}${url.search} ${rulesDigestOf(rules)}`,
    );
    const key = `${isLocalAddress(labels.instance ?? "") ? "localhost" : hostId} ${digest}`;
    this.#keys.set(target, key);
    return key;
  }
}
