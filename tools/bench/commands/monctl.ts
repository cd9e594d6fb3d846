import { execFile } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { createProgram } from "../../../apps/monctl/src/program.ts";
import { type CommandLine, changingLines, commandsLeftOut, readingLines } from "./command-lines.ts";
import { filled, type Step, type Subject, stepTimeoutMs } from "./step.ts";

type Command = ReturnType<typeof createProgram>;

/** Lists the commands of monctl that are neither timed nor left out with a reason. */
export function forgottenCommands(): string[] {
  const ignore = (): void => {};
  const known = [...readingLines, ...changingLines].map(({ line }) => line);
  known.push(...Object.values(commandsLeftOut).flat());
  return createProgram("", ignore, ignore)
    .commands.flatMap(namesOf)
    .filter((name) => !known.some((line) => `${line} `.startsWith(`${name} `)));
}

function namesOf(command: Command): string[] {
  if (command.commands.length === 0) return [command.name()];
  return command.commands.flatMap(namesOf).map((name) => `${command.name()} ${name}`);
}

/** Writes the files that the command lines name. */
export function writeInputs({ folder, metric, label }: Subject): void {
  const expr = `sum by (${label}) (${metric})`;
  const files = {
    "samples.txt": `imported{instance="imported"} 1 ${Date.now()}\n`,
    "rules.yml": JSON.stringify({
      groups: [{ name: "team", rules: [{ alert: "Low", expr: `${expr} < 0` }] }],
    }),
    "board.json": JSON.stringify({ title: "Load", panels: [{ type: "timeseries", targets: [{ expr }] }] }),
    "edited.json": JSON.stringify({ title: "Total", panels: [{ type: "stat", targets: [{ expr }] }] }),
    "settings.yml": JSON.stringify({ query: { timeoutMs: "4m" } }),
  };
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(path.join(folder, name), text);
}

/** The times include the start of the installed command. */
export function commandSteps(subject: Subject, lines: readonly CommandLine[]): Step[] {
  const values: Subject & { id?: string | undefined } = { ...subject };
  const options = {
    cwd: subject.folder,
    env: { HOME: subject.folder, MON_BROKER: subject.grpcUrl },
    maxBuffer: 2 ** 29,
    timeout: stepTimeoutMs,
  };
  const run = async ({ line, mayWarn, id }: CommandLine): Promise<undefined> => {
    const args = [path.join(subject.installed, "bin/monctl.cjs"), ...filled(line, values).split(" ")];
    const { stdout } = await promisify(execFile)(process.execPath, args, options).catch((error) => {
      if (mayWarn && error.stdout !== "") return error;
      throw new Error(error.stderr || `it ended with ${error.code ?? error.signal}`);
    });
    if (id !== undefined) values.id = id.exec(stdout)?.[1];
  };
  return lines
    .filter(({ needsCluster }) => subject.isCluster || !needsCluster)
    .map((one) => ({ name: `monctl ${one.line}`, isBulk: one.isBulk, run: () => run(one) }));
}
