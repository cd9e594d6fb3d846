import { type DeploymentKind, type RedisDeployment, startDeployment } from "../harness/redis/deployment.ts";

/** After how long a silent server is taken for dead. */
const downAfterMs = 1_000;

/** One deployment at a time, used by a round after the other of the same kind. */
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
