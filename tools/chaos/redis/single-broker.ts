import type { ChildProcess } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { startApp } from "../../harness/children.mjs";
import { freePorts } from "../../harness/free-port.ts";
import { until } from "../../harness/until.ts";
import type { Death } from "./dying-broker.ts";

/** How long it may take to come to where it dies: it may have to compare all that is stored. */
const dieWithinMs = 180_000;

/** A real broker with a store in its own directory, which can be killed and started again in the same place. */
export class SingleBroker implements AsyncDisposable {
  readonly grpcPort: number;
  readonly #httpPort: number;
  readonly #dataDir: string = mkdtempSync(path.join(tmpdir(), "mon-chaos-broker-"));
  #child: ChildProcess | undefined;
  #exited: Promise<number> = Promise.resolve(0);

  private constructor(grpcPort: number, httpPort: number) {
    this.grpcPort = grpcPort;
    this.#httpPort = httpPort;
  }

  /** Makes one that does not run yet. */
  static async create(): Promise<SingleBroker> {
    const [grpcPort, httpPort] = await freePorts(2);
    return new SingleBroker(grpcPort!, httpPort!);
  }

  /** Resolves when it serves. @param death - where it is to kill itself; never without */
  async start(death?: Death): Promise<void> {
    const args = ["--data-dir", this.#dataDir, "--grpc-port", this.grpcPort, "--http-port", this.#httpPort];
    const { child, exited } = startApp("broker", args.map(String), {
      stdio: ["ignore", "ignore", "inherit"],
      preloads: death === undefined ? [] : [path.join(import.meta.dirname, "dying-broker.ts")],
      env: { MON_TOOLS_DEATH: JSON.stringify(death) },
    }) as { child: ChildProcess; exited: Promise<number> };
    this.#child = child;
    this.#exited = exited;
    await until("a broker that serves", async () => {
      if (child.exitCode !== null) throw new Error(`the broker ended with ${child.exitCode}`);
      return await fetch(`http://127.0.0.1:${this.#httpPort}/readyz`).then(
        ({ ok }) => ok,
        () => false, // It does not listen yet.
      );
    });
  }

  /** Resolves when it has killed itself. @throws {Error} it does not in time */
  async died(): Promise<void> {
    await until("a broker that dies", () => this.#child?.signalCode === "SIGKILL", dieWithinMs);
  }

  async kill(): Promise<void> {
    this.#child?.kill("SIGKILL");
    await this.#exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child?.kill("SIGTERM");
    await this.#exited;
    rmSync(this.#dataDir, { recursive: true, force: true });
  }
}
