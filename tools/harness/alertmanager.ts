import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { startNeighbour } from "./neighbour.ts";
import { programFolder } from "./programs.ts";
import { TempDirectory } from "./temp-directory.ts";

const folder = programFolder("alertmanager");
const program = join(folder, "bin/prometheus-alertmanager");

/** Whether the set-up has installed Alertmanager. */
export const hasAlertmanager: boolean = existsSync(program);

export interface RunningAlertmanager extends AsyncDisposable {
  readonly url: string;
}

/** Starts Debian's Alertmanager, without a cluster. @param config - its configuration file; by default it notifies no receiver */
export async function startAlertmanager(
  config: object = { route: { receiver: "none" }, receivers: [{ name: "none" }] },
): Promise<RunningAlertmanager> {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await TempDirectory.create());
  const file = join(path, "alertmanager.yml");
  await writeFile(file, JSON.stringify(config));
  const args = [`--config.file=${file}`, `--storage.path=${path}`, "--cluster.listen-address="];
  // Alertmanager looks for its templates below its working directory.
  const { port } = stack.use(
    await startNeighbour((free) => [program, ...args, `--web.listen-address=127.0.0.1:${free}`], {
      cwd: folder,
    }),
  );
  const kept = stack.move();
  return { url: `http://127.0.0.1:${port}`, [Symbol.asyncDispose]: () => kept.disposeAsync() };
}
