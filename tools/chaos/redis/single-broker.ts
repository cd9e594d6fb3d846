import { BrokerProcess } from "../../harness/broker-process.ts";
import { freePorts } from "../../harness/free-port.ts";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { until } from "../../harness/until.ts";
import type { Death } from "./dying-broker.ts";

/** How long the broker may take to reach its crash point. It may have to finish a throttled copy and verify it first. */
const dieWithinMs = 480_000;

/** A real standalone broker that can be killed and restarted with the same data directory and ports. */
export class SingleBroker implements AsyncDisposable {
  readonly grpcPort: number;
  readonly #httpPort: number;
  readonly #dataDir: TempDirectory;
  #process: BrokerProcess | undefined;

  private constructor(grpcPort: number, httpPort: number, dataDir: TempDirectory) {
    this.grpcPort = grpcPort;
    this.#httpPort = httpPort;
    this.#dataDir = dataDir;
  }

  /** Creates the broker without starting it. */
  static async create(): Promise<SingleBroker> {
    const [grpcPort, httpPort] = await freePorts(2);
    return new SingleBroker(grpcPort!, httpPort!, await TempDirectory.create());
  }

  /**
   * Resolves when the broker is ready.
   *
   * @param death - the crash point, if any
   */
  async start(death?: Death): Promise<void> {
    await this.kill();
    const started = await BrokerProcess.start({
      dataDir: this.#dataDir.path,
      args: ["--grpc-port", `${this.grpcPort}`, "--http-port", `${this.#httpPort}`],
      isSupervised: true,
      log: () => {},
      ...(death !== undefined && {
        preload: [new URL("dying-broker.ts", import.meta.url).href],
        env: { MON_TOOLS_DEATH: JSON.stringify(death) },
      }),
    });
    this.#process = started;
    await until("a broker that is ready", () => started.isReady());
  }

  /**
   * Resolves when the broker has killed itself.
   *
   * @throws {Error} on a timeout
   */
  async died(): Promise<void> {
    let signal: string | null = null;
    void this.#process?.exited.then((exit) => {
      signal = exit.signal;
    });
    await until("a broker that dies", () => signal === "SIGKILL", dieWithinMs);
  }

  async kill(): Promise<void> {
    await this.#process?.[Symbol.asyncDispose]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.#dataDir[Symbol.asyncDispose]();
  }
}
