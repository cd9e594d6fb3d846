import { readFile } from "node:fs/promises";
import path from "node:path";
import { root } from "../../setup.mjs";
import { blocksOf } from "../docs-walk/blocks.ts";
import type { Machine } from "./machine.ts";

/**
 * Runs each block of a guide on the machines that its first line names. `monctl tls join …` stands for the line that an earlier block
 * printed for that machine.
 */
export async function followGuide(page: string, machines: readonly Machine[]): Promise<void> {
  const blocks = blocksOf(await readFile(path.join(root, "docs/guides", page), "utf8"));
  let printed = "";
  for (const { code, preparation } of blocks.filter(({ reason }) => reason === "")) {
    const place = /^# On (.*):/.exec(code)![1]!;
    for (const machine of machines.filter(({ name }) => place === "all machines" || place.includes(name))) {
      const join = new RegExp(`^monctl tls join .*--node-id ${machine.name}.example.org .*`, "m");
      printed += await machine.run(
        `${preparation}\n${code.replace("monctl tls join …", () => join.exec(printed)![0])}`,
      );
    }
  }
}
