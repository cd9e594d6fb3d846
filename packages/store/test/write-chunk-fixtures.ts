/** Rewrites fixtures/chunks.json. If any bytes change, the format has changed and needs a new version. */
import { writeFileSync } from "node:fs";
import { makeGoldenChunks } from "./support/golden-chunks.ts";

writeFileSync(new URL("fixtures/chunks.json", import.meta.url), `${JSON.stringify(makeGoldenChunks())}\n`);
