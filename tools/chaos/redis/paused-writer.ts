import { once } from "node:events";
import { createInterface } from "node:readline";
import { serversOf } from "../../harness/redis/deployment.ts";
import { until } from "../../harness/until.ts";
import { admin, type FaultContext, primariesOf } from "./fault-context.ts";
import { startTask } from "./store-task.ts";

const hostId = "paused";
const pauses = 2;

/** Pauses a second writer with SIGSTOP until its journal is adopted, and lets it continue. In the end it is killed. */
export async function pauseWriter(context: FaultContext): Promise<void> {
  const { deployment, prefix, ledger, note } = context;
  const child = startTask({ servers: serversOf(deployment), prefix, work: "write", hostId });
  const closed = once(child, "close");
  let stored = 0;
  createInterface({ input: child.stdout }).on("line", (line) => {
    const [event, timestampMs, value] = line.split(" ");
    if (event === "attempt") return ledger.attempt(hostId, Number(timestampMs), Number(value));
    ledger.acknowledge(hostId, Number(timestampMs), performance.now());
    stored++;
  });
  const writes = (): Promise<void> => {
    const wanted = stored + 100;
    return until("the second writer's reports", () => stored >= wanted, 120_000);
  };
  try {
    for (let i = 0; i < pauses; i++) {
      await writes();
      const before = await sealedJournals(context);
      child.kill("SIGSTOP");
      const isSealed = async (): Promise<boolean> =>
        (await sealedJournals(context)).some((key) => !before.includes(key));
      await until("the journal to be sealed", isSealed, 60_000);
      child.kill("SIGCONT");
      note("journals adopted from a paused writer");
    }
    await writes();
  } finally {
    child.kill("SIGKILL");
    await closed;
  }
}

async function sealedJournals(context: FaultContext): Promise<string[]> {
  const server = primariesOf(context)[0]!;
  const keys = (await admin(server, "KEYS", `${context.prefix}:journal:*`)) as string[];
  const states = await Promise.all(keys.map((key) => admin(server, "LINDEX", key, "0")));
  return keys.filter((_, i) => String(states[i]).startsWith("sealed"));
}
