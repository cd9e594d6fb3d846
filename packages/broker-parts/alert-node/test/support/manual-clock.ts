/** A clock whose timers fire when it is moved. */
export class ManualClock {
  nowMs = 1_700_000_000_000;
  #timers: { atMs: number; callback: () => void }[] = [];
  now = (): number => this.nowMs;
  setTimeout = (callback: () => void, delayMs: number): { cancel(): void } => {
    const timer = { atMs: this.nowMs + delayMs, callback };
    this.#timers.push(timer);
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((each) => each !== timer);
      },
    };
  };

  move(ms: number): void {
    this.nowMs += ms;
    const due = this.#timers.filter(({ atMs }) => atMs <= this.nowMs);
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.nowMs);
    for (const { callback } of due) callback();
  }
}
