/** Sizes of batches that are measured. */
export const batchSizes = [100, 1] as const;
export type BatchSize = (typeof batchSizes)[number];
