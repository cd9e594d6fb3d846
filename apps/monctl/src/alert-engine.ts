/** The modules that need `@mon/alerts`. Commands import them on demand, as one chunk. */
export { replayView } from "./alert-replay.ts";
export { explainRouteInFile } from "./alert-route-file.ts";
export { runTestFiles, testView } from "./alert-test.ts";
export { checkConfigFiles } from "./config-check.ts";
