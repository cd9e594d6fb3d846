/** The readers of text that `monctl import` shares with the broker. They are not part of the API. */
export { isSampleLine, readExposition } from "./formats/exposition.ts";
export { SampleGatherer, type SeriesIdentity } from "./formats/sample-gatherer.ts";
export { atLine, type TextLine, textLines } from "./formats/text-lines.ts";
