/** The readers and encoders that `monctl import` shares with the broker. They are not part of the API. */

export { isExportedHistogram, parseExportedHistogram } from "./formats/exported-histogram.ts";
export { isSampleLine, readExposition } from "./formats/exposition.ts";
export { SampleGatherer, type SampleValue, type SeriesIdentity } from "./formats/sample-gatherer.ts";
export { sampleCountOf } from "./formats/series-samples.ts";
export { atLine, type TextLine, textLines } from "./formats/text-lines.ts";
export { encodeHistogram } from "./histograms/message.ts";
