/**
 * esbuild writes one chunk for each combination of entry points that share a module. This file is injected into all of them, so that
 * these small modules are in one chunk instead of one each.
 */
export * as commonBase from "@mon/base";
export * as commonAddress from "@mon/base/address";
export * as commonInternal from "@mon/base/internal";
export * as commonErrors from "@mon/base/internal-errors";
export * as commonNode from "@mon/base/node";
export * as commonHistograms from "@mon/promql/histograms";
export * as commonAllocator from "@mon/runtime/allocator";
export * as commonRejections from "@mon/store/internal-rejections";
