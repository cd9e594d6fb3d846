let loading: Promise<typeof import("./engine.ts")> | undefined;

/** Loads the engine, without which a broker starts faster. Node would resolve the module again for each `import()`. */
export function loadEngine(): Promise<typeof import("./engine.ts")> {
  loading ??= import("./engine.ts");
  return loading;
}
