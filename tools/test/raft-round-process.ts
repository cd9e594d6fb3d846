/** Runs one round of Raft chaos. The argument is its options as JSON. It logs to stderr, and prints the result as JSON. */
import { runRound } from "../chaos/raft/round.ts";

console.log(JSON.stringify(await runRound({ ...JSON.parse(process.argv[2]!), log: console.error })));
