import { fileURLToPath } from "node:url";
import { Child } from "./child.ts";
import type { LoadJob, LoadOutcome } from "./job.ts";

type Answer = { readonly result: LoadOutcome } | { readonly error: string };

const script = fileURLToPath(new URL("./load-client.ts", import.meta.url));

/** Controls the load generator, which runs in its own process. */
export class LoadProcess implements AsyncDisposable {
  readonly #child = new Child("the load client", script);

  /**
   * Runs a job. Calls must not overlap.
   *
   * @throws if the job fails or the process exits
   */
  async run(job: LoadJob): Promise<LoadOutcome> {
    const answered = this.#child.message<Answer>();
    this.#child.process.send(job);
    const answer = await answered;
    if ("error" in answer) throw new Error(answer.error);
    return answer.result;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#child[Symbol.asyncDispose]();
  }
}
