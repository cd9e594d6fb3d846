import { readFile } from "node:fs/promises";
import { durableWriter } from "@mon/runtime";
import type { StampFile } from "./store-stamps.ts";

export function stampFile(path: string): StampFile {
  const write = durableWriter(path);
  return { path, read: () => readFile(path, "utf8"), write: (text) => write(`${text}\n`) };
}
