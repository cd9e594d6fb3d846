import { Headers } from "headers-polyfill";

/** Whether Node runs with `--jitless`, which removes WebAssembly. The Helm chart and older systemd units set that flag. */
export const isJitless: boolean = !("WebAssembly" in globalThis);

// Connect needs the global `Headers`. On Node 22, the first use of that class loads all of `fetch`, whose HTTP parser then fails to
// compile and ends the process. This workaround can be removed with the support for Node 22.
if (isJitless) Object.assign(globalThis, { Headers });
