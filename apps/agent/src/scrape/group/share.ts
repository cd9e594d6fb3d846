import { ShareDecision } from "@mon/proto";
import { digestOf } from "./identity.ts";

/** The ids of the shared targets that an agent has discovered. */
export interface TargetList {
  readonly ids: readonly string[];
  readonly listId: string;
}

/** Two of the states end by themselves at a monotonic time. */
type State =
  | { readonly is: "own" | "standby" | "forbidden" }
  | { readonly is: "undecided" | "handing over"; readonly untilMs: number };

/** How long an agent keeps scraping a target that it has lost. The next owner learns of it within three seconds. */
const overlapMs = 5_000;
/** An agent scrapes a new target if no broker has decided about it within this time. */
const undecidedMs = 5_000;

/**
 * The targets that this agent scrapes for its group. It does no I/O. In doubt the agent scrapes, because an overlap does no harm.
 *
 *     undecided ─▶ own ⇄ handing over ─▶ standby ─▶ own
 */
export class Share {
  readonly #now: () => number;
  readonly #states = new Map<string, State>();
  #list: TargetList = { ids: [], listId: digestOf("") };
  #discovered: ReadonlySet<string> = new Set();

  constructor(monotonicNow: () => number) {
    this.#now = monotonicNow;
  }

  get list(): TargetList {
    return this.#list;
  }

  /** Whether no hand-over is in progress. */
  get isSettled(): boolean {
    return ![...this.#states.keys()].some((id) => this.isHandingOver(id));
  }

  /** Returns whether this agent scrapes a target now. */
  has(id: string): boolean {
    const state = this.#states.get(id);
    if (state?.is === "undecided") return this.#now() >= state.untilMs;
    return state?.is === "handing over" ? this.#now() < state.untilMs : state?.is === "own";
  }

  isHandingOver(id: string): boolean {
    return this.#states.get(id)?.is === "handing over" && this.has(id);
  }

  isForbidden(id: string): boolean {
    return this.#states.get(id)?.is === "forbidden";
  }

  /** Replaces the discovered targets. A removed one is handed over, because other agents may still have it. */
  discover(targetIds: Iterable<string>): void {
    const discovered = new Set(targetIds);
    for (const id of this.#states.keys()) {
      if (discovered.has(id)) continue;
      if (this.has(id)) this.#states.set(id, this.#released(id));
      else this.#states.delete(id);
    }
    for (const id of discovered)
      if (!this.#discovered.has(id))
        this.#states.set(
          id,
          this.has(id) ? { is: "own" } : { is: "undecided", untilMs: this.#now() + undecidedMs },
        );
    const ids = [...discovered].sort();
    this.#discovered = discovered;
    this.#list = { ids, listId: digestOf(ids.join("\n")) };
  }

  /** Applies a broker's decisions about a list. Targets without a decision are scraped. @returns whether anything has changed */
  apply({ ids }: TargetList, decisions: ArrayLike<number>): boolean {
    let hasChanged = false;
    for (const [i, id] of ids.entries()) {
      if (!this.#discovered.has(id)) continue;
      const state: State =
        decisions[i] === ShareDecision.STAND_BY
          ? this.#released(id)
          : { is: decisions[i] === ShareDecision.FORBIDDEN ? "forbidden" : "own" };
      if (state.is === this.#states.get(id)?.is) continue;
      this.#states.set(id, state);
      hasChanged = true;
    }
    return hasChanged;
  }

  #released(id: string): State {
    if (!this.has(id)) return { is: "standby" };
    const state = this.#states.get(id);
    return state?.is === "handing over" ? state : { is: "handing over", untilMs: this.#now() + overlapMs };
  }
}
