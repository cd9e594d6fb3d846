import { ChunkMaker } from "@mon/store-engine/internal";
import { afterAll, it } from "vitest";
import { seededCount } from "../../../tools/harness/seeded-count.ts";
import { compareWithModel } from "./support/sharing-model.ts";
import { useStandalone } from "./support/standalone.ts";

const server = useStandalone();
const makers = [0, 1, 2].map(() => new ChunkMaker());
afterAll(() => Promise.all(makers.map((maker) => maker.close())));

const first = Number(process.env.SEED ?? Math.floor(Math.random() * 2 ** 31));
const seeds = Array.from({ length: seededCount(2, 60) }, (_, i) => first + i);

it.each(seeds)(
  "three processes that write, pack, delete, trim, pause and die equal a store in memory (P3, P5, P9), seed %i",
  (seed) => compareWithModel({ servers: server.options, makers }, seed, seededCount(12, 30)),
  120_000,
);
