import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { appCommand } from "../../../../tools/harness/app-command.ts";
import type { BrokerProcess } from "../../../../tools/harness/broker-process.ts";

/** Runs `monctl` against a broker, and returns its output. Rejects unless it succeeds. */
export async function monctl(broker: BrokerProcess, ...args: string[]): Promise<string> {
  const { args: start, env } = appCommand("monctl");
  return (
    await promisify(execFile)(process.execPath, [...start, ...args, "--broker", broker.address], { env })
  ).stdout;
}
