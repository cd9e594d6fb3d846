import type { Alert } from "@mon/alerts";
import { keyOf, RefusalError } from "@mon/alerts/internal";

/** The result of one request. `refused` blames its content, and `failed` anything else, such as the connection. */
export type SendOutcome = "accepted" | "refused" | "failed";

/** Classifies the error of a request. */
export function outcomeOf(error: unknown): SendOutcome {
  return error instanceof RefusalError && error.isAboutContent ? "refused" : "failed";
}

/** What became of the alerts of a refused message. Those in neither list are undecided. */
interface Separated {
  readonly accepted: Alert[];
  /** The alerts that were refused on their own. */
  readonly refused: Alert[];
}

/** The requests of one search. They are enough to find one alert among a thousand. */
const requestsMax = 24;
const rememberedMax = 10_000;

/** Finds and remembers the alerts that one receiver refuses for their content, so that they do not hold back the others. */
export class RefusedAlerts {
  /** When each alert was last refused on its own, by the key of its labels, the oldest first. */
  readonly #refusedAtMs = new Map<string, number>();

  /** Returns undefined for an alert that was never refused on its own, or has been accepted since. */
  refusedAtMs(alert: Alert): number | undefined {
    return this.#refusedAtMs.get(keyOf(alert));
  }

  accepted(alerts: readonly Alert[]): void {
    if (this.#refusedAtMs.size > 0) for (const alert of alerts) this.#refusedAtMs.delete(keyOf(alert));
  }

  /**
   * Bisects the alerts of a refused message, and sends the parts. It ends at the first request that fails for another reason, or at
   * the limit on requests. The next search then continues with the undecided alerts.
   */
  async separate(
    alerts: readonly Alert[],
    send: (part: readonly Alert[]) => Promise<SendOutcome>,
    nowMs: number,
  ): Promise<Separated> {
    const result: Separated = { accepted: [], refused: [] };
    const open: (readonly Alert[])[] = [];
    const noteRefusal = (part: readonly Alert[]): void => {
      if (part.length > 1) return void open.push(part);
      this.#remember(part[0]!, nowMs);
      result.refused.push(part[0]!);
    };
    noteRefusal(alerts);
    for (let requests = 0; open.length > 0 && requests < requestsMax; requests += 2) {
      const refused: (readonly Alert[])[] = [];
      // Both halves are sent before either is split again, so that many refused alerts in one cannot delay the other.
      for (const half of this.#halvesOf(open.pop()!)) {
        const outcome = await send(half);
        if (outcome === "failed") return result;
        if (outcome === "refused") refused.unshift(half);
        else {
          this.accepted(half);
          result.accepted.push(...half);
        }
      }
      refused.forEach(noteRefusal);
    }
    return result;
  }

  /** Splits by what refused alerts most likely share: an earlier refusal, being posted, or their name. The likelier to pass come first. */
  #halvesOf(alerts: readonly Alert[]): (readonly Alert[])[] {
    const traits: readonly ((alert: Alert) => number | string)[] = [
      (alert) => Number(this.refusedAtMs(alert) !== undefined),
      (alert) => this.refusedAtMs(alert) ?? 0,
      ({ posted }) => Number(posted !== undefined),
      ({ labels }) => labels.get("alertname"),
    ];
    const sets =
      traits.map((trait) => setsOf(alerts, trait)).find(({ length }) => length > 1) ??
      alerts.map((alert) => [alert]);
    const middle = Math.ceil(sets.length / 2);
    return [sets.slice(0, middle).flat(), sets.slice(middle).flat()];
  }

  #remember(alert: Alert, nowMs: number): void {
    const key = keyOf(alert);
    this.#refusedAtMs.delete(key);
    this.#refusedAtMs.set(key, nowMs);
    if (this.#refusedAtMs.size > rememberedMax)
      this.#refusedAtMs.delete(this.#refusedAtMs.keys().next().value!);
  }
}

/** Groups alerts by a trait, in its ascending order. */
function setsOf(alerts: readonly Alert[], trait: (alert: Alert) => number | string): Alert[][] {
  return [...Map.groupBy(alerts, trait)].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, set]) => set);
}
