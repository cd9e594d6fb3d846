import { type DeploymentKind, type RedisDeployment, startDeployment } from "../harness/redis/deployment.ts";

/** How long a server may be unresponsive before it is considered down. */
const downAfterMs = 1_000;

/** Runs one Redis deployment at a time. Consecutive rounds of the same kind reuse it. */
export class Deployments {
  readonly #running = new Map<DeploymentKind, RedisDeployment>();

  async of(kind: DeploymentKind): Promise<RedisDeployment> {
    const running = this.#running.get(kind);
    if (running !== undefined) return running;
    await this.stop();
    const started = await startDeployment(kind, { downAfterMs });
    this.#running.set(kind, started);
    return started;
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#running.values()].map((deployment) => deployment.stop()));
    this.#running.clear();
  }
}
