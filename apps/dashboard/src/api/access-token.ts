/** Where a browser keeps it: until the tab is closed, and out of reach of other origins. */
type Keeper = Pick<Storage, "getItem" | "setItem" | "removeItem">;

const key = "mon.token";

/** The token that the page shows to the broker. */
export class AccessToken {
  readonly #keeper: () => Keeper;

  /** @param keeper - asked each time, for a browser that keeps nothing throws there */
  constructor(keeper: () => Keeper) {
    this.#keeper = keeper;
  }

  /** Null when there is none. */
  get text(): string | null {
    try {
      return this.#keeper().getItem(key);
    } catch {
      // A browser that keeps nothing has kept none.
      return null;
    }
  }

  /** Whether the browser lets this page store anything. */
  get canKeep(): boolean {
    try {
      this.#keeper().getItem(key);
      return true;
    } catch {
      return false;
    }
  }

  forget(): void {
    if (this.canKeep) this.#keeper().removeItem(key);
  }

  /** @returns whether it is kept */
  keep(text: string): boolean {
    try {
      this.#keeper().setItem(key, text.trim());
      return true;
    } catch {
      return false;
    }
  }
}
