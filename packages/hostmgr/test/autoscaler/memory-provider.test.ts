import { MemoryProvider } from "../../src/autoscaler/memory-provider.ts";
import { providerConformance } from "../../src/conformance.ts";

providerConformance("MemoryProvider", async () => {
  const provider = new MemoryProvider(["b1", "b2", "b3"]);
  const { signal } = new AbortController();
  return {
    providers: [provider, provider],
    count: async () => (await provider.list({ signal })).length,
    end: () => {},
  };
});
