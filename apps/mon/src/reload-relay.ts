import type { ChildProcess } from "node:child_process";

/** Sends SIGHUP to a program, but not before the program has said that it handles the signal, which would otherwise end it. */
class Reloadable {
  readonly #child: ChildProcess;
  #isReady = false;
  #isDue = false;

  constructor(child: ChildProcess) {
    this.#child = child;
    child.on("message", (message) => {
      if (message !== "reloadable") return;
      this.#isReady = true;
      if (this.#isDue) this.reload();
    });
  }

  reload(): void {
    this.#isDue = !this.#isReady;
    if (this.#isReady) this.#child.kill("SIGHUP");
  }
}

/** Passes reloads on to the broker, and reloads the agent whenever the broker reloads, as it also does for `/-/reload`. */
export class ReloadRelay {
  readonly #broker: Reloadable;
  #agent: Reloadable | undefined;

  constructor(child: ChildProcess) {
    this.#broker = new Reloadable(child);
    child.on("message", (message) => {
      if (message === "reloaded") this.#agent?.reload();
    });
  }

  reload(): void {
    this.#broker.reload();
  }

  addAgent(child: ChildProcess): void {
    this.#agent = new Reloadable(child);
  }
}
